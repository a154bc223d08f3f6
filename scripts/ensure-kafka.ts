/** Fetches the Kafka broker that the tests start. Needs a JDK and Maven: see ensure-java.ts. */
import { KAFKA } from "../test/support/kafka.ts";
import { fetchJars } from "./support/maven.ts";

await fetchJars(KAFKA);
