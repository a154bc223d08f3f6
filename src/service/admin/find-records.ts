export async function findRecords(): Promise<never> {
  throw new Error("FindRecords is not implemented yet");
}
