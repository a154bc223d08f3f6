/** The RabbitMQ and the SQS-compatible server that the queue tests run. */
import { dirname, join } from "node:path";
import { CACHE } from "./cache.ts";
import { installFromConda } from "./conda.ts";
import { unpack } from "./unpack.ts";

export const ELASTICMQ = "org.elasticmq:elasticmq-server_2.13:1.7.1";

const ERLANG = "asn1 base crypto eldap inets mnesia os-mon public-key runtime-tools ssl syntax-tools tools xmerl";

/** The folder with Debian's RabbitMQ and Erlang. They are only unpacked, because installing them starts services. */
export async function rabbitmqFolder(): Promise<string> {
  const packages = [
    ["rabbitmq-server", "3.10.8-1.1+deb12u1"] as const,
    ...ERLANG.split(" ").map((name) => [`erlang-${name}`, "1:25.2.3+dfsg-1+deb12u4"] as const),
  ];
  return dirname(await unpack({ name: "rabbitmq-server", packages }));
}

/** The folder with a version of RabbitMQ from conda-forge, and its Erlang. */
export async function condaRabbitmqFolder(version: string): Promise<string> {
  const folder = join(CACHE, `rabbitmq-server-${version}`);
  await installFromConda(folder, [`rabbitmq-server=${version}`]);
  return join(folder, "env");
}
