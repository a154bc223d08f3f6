/**
 * The gate tests one version of Helm and Spring Boot. The long tests run the same files again with all versions: see
 * `versions` in scripts/support/test-parts.ts.
 */
export const ALL_VERSIONS = process.env.TEST_ALL_VERSIONS === "1";
