/** Makes sure that tests can start RabbitMQ. */
import { rabbitmqFolder } from "./support/brokers.ts";
import { Failed } from "./support/unpack.ts";

try {
  await rabbitmqFolder();
} catch (error) {
  if (!(error instanceof Failed)) throw error;
  process.stderr.write(`${error.message}\n\nThe RabbitMQ tests need Debian 12's packages.\n`);
  process.exitCode = 1;
}
