/** Makes sure that tests can start ElasticMQ, an SQS-compatible server. Needs Maven. */
import { ELASTICMQ } from "./support/brokers.ts";
import { fetchJars } from "./support/maven.ts";

await fetchJars(ELASTICMQ);
