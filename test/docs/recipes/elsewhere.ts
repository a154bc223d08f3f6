/**
 * The blocks that look like recipes but do not go through the trials. Each heading has the test that tries its blocks,
 * and their number. A new recipe in JavaScript, TypeScript, SQL or the shell belongs in all.ts instead.
 */

/** The block only prints, configures, or shows how a call is spelled. */
export const NO_EFFECT = "";

const GO = "test/clients/go/recipes_test.go";
const JAVA = "test/clients/java/src/test/java/io/github/onceward/test/RecipesTest.java";
const PYTHON = "test/clients/python/test_recipes.py";

export const ELSEWHERE: Readonly<Record<string, readonly [test: string, blocks: number]>> = {
  "README.md#how-it-works": [NO_EFFECT, 1],
  "clients/go/README.md#install": [NO_EFFECT, 1],
  "clients/go/README.md#payment-endpoints": ["test/clients/go/endpoints_test.go", 2],
  "clients/go/recovery.md#providers": [GO, 1],
  "clients/go/recovery.md#transactions": [GO, 1],
  "clients/go/recovery.md#workflows": [GO, 1],
  "clients/go/servers.md#http-and-grpc-servers-in-go": ["test/clients/go/http_test.go", 1],
  "clients/java/README.md#at-a-provider": [JAVA, 1],
  "clients/java/README.md#in-your-database": [JAVA, 1],
  "clients/java/README.md#install": [NO_EFFECT, 1],
  "clients/java/README.md#queues-workflows-leases-and-sequences": [JAVA, 1],
  "clients/java/spring.md#a-payment-endpoint": ["test/clients/java/program.ci.test.ts", 1],
  "clients/java/spring.md#servlet-filter": ["test/clients/java/program.ci.test.ts", 1],
  "clients/python/README.md#at-a-provider": [PYTHON, 1],
  "clients/python/README.md#in-your-database": [PYTHON, 1],
  "clients/python/README.md#python-client": [NO_EFFECT, 1],
  "clients/python/README.md#queues-workflows-leases-and-sequences": [PYTHON, 1],
  "clients/python/frameworks.md#asgi-wsgi-and-grpc": ["test/clients/python/test_servers.py", 1],
  "clients/python/frameworks.md#celery": ["test/clients/python/test_workers.py", 1],
  "clients/python/frameworks.md#django": ["test/clients/python/test_django.py", 4],
  "clients/python/frameworks.md#fastapi": ["test/clients/python/test_frameworks.py", 1],
  "clients/python/frameworks.md#flask": ["test/clients/python/test_stored_responses.py", 1],
  "clients/typescript/README.md#oncewardclient": [NO_EFFECT, 1],
  "clients/typescript/README.md#results-and-fingerprints": [NO_EFFECT, 1],
  "clients/typescript/README.md#unit-tests": [NO_EFFECT, 1],
  "clients/typescript/api.md#leases": [NO_EFFECT, 1],
  "clients/typescript/api.md#low-level-calls": [NO_EFFECT, 1],
  "clients/typescript/api.md#queues": [NO_EFFECT, 1],
  "clients/typescript/databases.md#a-payment-endpoint-with-prisma": ["test/clients/typescript/orms.ci.test.ts", 1],
  "clients/typescript/frameworks.md#grpc": [NO_EFFECT, 1],
  "clients/typescript/frameworks.md#nestjs": ["test/package/served.ts", 1],
  "docs/install.md#sidecar": [NO_EFFECT, 1],
  "docs/kafka.md#batched-transactions": ["test/queues/kafka/test_python_batches.py", 1],
  "docs/kafka.md#java": ["test/queues/kafka/java-cases.ts", 1],
  "docs/kafka.md#python": ["test/queues/kafka/test_python.py", 1],
  "docs/kafka.md#spring-boot": ["test/queues/kafka/java-cases.ts", 1],
  "docs/leases.md#example": [NO_EFFECT, 1],
  "docs/postgres.md#from-an-empty-database-to-two-sidecars": ["test/postgres/docs.ci.test.ts", 1],
  "docs/queues.md#rabbitmq": ["test/clients/python/test_rabbitmq.py", 1],
  "docs/queues.md#sqs": ["test/queues/sqs.ci.test.ts", 1],
  "docs/redis.md#example": ["test/docs/redis.ci.test.ts", 1],
  "docs/reference/effect-rows.md#the-table": ["test/docs/effects.ci.test.ts", 1],
  "docs/reference/senders.md#verifying-in-your-handler": ["test/proxy/webhooks/handler-recipe.test.ts", 1],
  "docs/run.md#shell-commands": [NO_EFFECT, 1],
  "docs/runbook.md#find-a-record": [NO_EFFECT, 1],
  "docs/runbook.md#many-records-are-unfinished": ["test/docs/runbook.ci.test.ts", 1],
  "docs/traces.md#traces": [NO_EFFECT, 1],
  "docs/tutorial.md#fastapi": ["test/clients/python/tutorial.ci.test.ts", 1],
  "examples/go/README.md#a-payment-endpoint-in-go": ["test/clients/go/outside.long.test.ts", 1],
  "examples/java/README.md#a-payment-endpoint-in-java": ["test/clients/java/outside.long.test.ts", 1],
};
