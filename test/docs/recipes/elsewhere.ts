/**
 * The blocks that look like recipes but do not go through the trials, grouped by the reason. Each heading has its test,
 * and the number of its blocks. A new recipe belongs in all.ts instead.
 */

/** The block writes nothing, so it needs no test here. */
export const NO_EFFECT = "";

const GO = "test/clients/go/recipes_test.go";
const JAVA = "test/clients/java/src/test/java/io/github/onceward/test/RecipesTest.java";
const JAVA_ORDERING = "test/clients/java/src/test/java/io/github/onceward/test/OrderingRecipesTest.java";
const PYTHON = "test/clients/python/test_recipes.py";

export const ELSEWHERE: Readonly<Record<string, readonly [test: string, blocks: number]>> = {
  // The block only prints, or shows how a call is spelled.
  "README.md#onceward": [NO_EFFECT, 1],
  "clients/go/README.md#install": [NO_EFFECT, 1],
  "clients/java/README.md#install": [NO_EFFECT, 1],
  "clients/python/README.md#concurrency": [NO_EFFECT, 1],
  "clients/python/README.md#python-client": [NO_EFFECT, 1],
  "clients/typescript/README.md#oncewardclient": [NO_EFFECT, 1],
  "clients/typescript/README.md#results-and-fingerprints": [NO_EFFECT, 1],
  "clients/typescript/README.md#unit-tests": [NO_EFFECT, 1],
  "clients/typescript/api.md#leases": [NO_EFFECT, 1],
  "clients/typescript/api.md#low-level-calls": [NO_EFFECT, 1],
  "clients/typescript/api.md#queues": [NO_EFFECT, 1],
  "docs/reference/direct-calls.md#a-caller-in-ruby": [NO_EFFECT, 1],
  "docs/reference/release-files.md#the-sidecar-in-your-project": [NO_EFFECT, 1],
  "docs/leases.md#example": [NO_EFFECT, 1],
  "docs/run.md#shell-commands": [NO_EFFECT, 1],
  "docs/reference/records.md#find-a-record": [NO_EFFECT, 1],
  "docs/traces.md#traces": [NO_EFFECT, 1],

  // The block registers a middleware or an interceptor, and shows no handler.
  "clients/go/servers.md#echo-gin-and-fiber": ["test/clients/go/retry_on_test.go", 1],
  "clients/go/servers.md#http-and-grpc-servers-in-go": ["test/clients/go/retry_on_test.go", 2],
  "clients/java/README.md#servlet-and-grpc-servers": ["test/clients/java/program.ci.test.ts", 2],
  "clients/java/spring.md#servlet-filter": [NO_EFFECT, 1],
  "clients/python/frameworks.md#asgi-wsgi-and-grpc": [NO_EFFECT, 1],
  "clients/typescript/frameworks.md#grpc": [NO_EFFECT, 1],

  // Another client's spelling of a recipe in all.ts. Its test gives the block's text the first two trials, and
  // most also get a failing provider or an exact balance.
  "clients/go/recovery.md#providers": [GO, 1],
  "clients/go/recovery.md#transactions": [GO, 1],
  "clients/go/recovery.md#workflows": [GO, 1],
  "clients/java/README.md#at-a-provider": [JAVA, 1],
  "clients/java/README.md#in-your-database": [JAVA, 1],
  "clients/java/README.md#queues-workflows-leases-and-sequences": [JAVA, 1],
  "clients/python/README.md#at-a-provider": [PYTHON, 1],
  "clients/python/README.md#in-your-database": [PYTHON, 1],
  "clients/python/README.md#queues-workflows-leases-and-sequences": [PYTHON, 1],

  // Another client's spelling of an ordering recipe. Its test sends a duplicate and a stale write.
  "clients/go/ordering.md#compare-and-set": ["test/clients/go/ordering_recipes_test.go", 1],
  "clients/go/ordering.md#complete-states": ["test/clients/go/ordering_recipes_test.go", 1],
  "clients/java/ordering.md#compare-and-set": [JAVA_ORDERING, 1],
  "clients/java/ordering.md#complete-states": [JAVA_ORDERING, 1],
  "clients/python/ordering.md#compare-and-set": ["test/clients/python/test_ordering_recipes.py", 1],
  "clients/python/ordering.md#complete-states": ["test/clients/python/test_ordering_recipes.py", 1],

  // A fragment that needs a whole application of its framework, which is too slow to start for each step. Its test
  // runs the block's text in one, without the trials.
  "clients/go/README.md#payment-endpoints": ["test/clients/go/endpoints_test.go", 2],
  "clients/go/servers.md#a-route-that-calls-a-provider": ["test/clients/go/provider_route_test.go", 1],
  "clients/java/spring.md#a-route-that-calls-a-provider": ["test/clients/recipes.test.ts", 1],
  "clients/java/spring.md#a-payment-endpoint": ["test/clients/java/program.ci.test.ts", 1],
  "clients/java/spring.md#event-listeners": ["test/clients/java/program.ci.test.ts", 1],
  "clients/java/spring.md#simple-arguments": ["test/clients/java/program.ci.test.ts", 1],
  "clients/python/frameworks.md#celery": ["test/clients/python/test_workers.py", 1],
  "clients/python/frameworks.md#django": ["test/clients/python/test_django.py", 5],
  "clients/python/frameworks.md#fastapi": ["test/clients/python/test_frameworks.py", 1],
  "clients/python/frameworks.md#flask": ["test/clients/python/test_stored_responses.py", 2],
  "clients/typescript/frameworks.md#login-and-rate-limits": ["test/clients/typescript/limits.ci.test.ts", 5],

  // A handler whose retries come from the inbox. Its test runs the block's text behind one, up to day 40.
  "docs/reference/inbox.md#a-handler-that-calls-once": ["test/docs/inbox-handler.ci.test.ts", 1],

  // A target whose retries come from a sender's inbox. Its trial runs the block's text, with kills, up to day 40.
  "docs/reference/guarded-receiver.md#the-handler": ["test/docs/receiver/trial.ci.test.ts", 1],
  "docs/reference/guarded-receiver.md#a-middleware-instead-of-the-guard": ["test/docs/receiver/trial.ci.test.ts", 1],

  // Code that an agent framework, Temporal or BullMQ runs again. Its test runs the block's text there, with kills.
  "docs/agents.md#a-langgraph-tool": ["test/docs/agents/guide.long.test.ts", 1],
  "docs/agents.md#a-temporal-activity": ["test/docs/agents/guide.long.test.ts", 1],
  "docs/agents.md#an-ai-sdk-tool": ["test/docs/tools-and-jobs/recipes.long.test.ts", 1],
  "docs/queues.md#job-queues": ["test/docs/tools-and-jobs/recipes.long.test.ts", 1],

  // A whole program that pays at a bank. Its test runs the block's text, with kills and timeouts, and counts transfers.
  "docs/calling.md#any-other-language": ["test/docs/json-caller.ci.test.ts", 1],
  "docs/payouts.md#the-job": ["test/docs/payouts.ci.test.ts", 1],

  // An insert into the outbox. Its test runs the block's text, and counts rows and deliveries.
  "docs/workflows.md#publishing-an-event": ["test/docs/outbox.ci.test.ts", 3],
  "docs/outbox.md#quick-start": ["test/docs/outbox.ci.test.ts", 1],

  // The nightly job as a CronJob. Its test kills the worker of the block's command.
  "docs/reference/kubernetes.md#jobs": ["test/docs/jobs.ci.test.ts", 1],

  // An excerpt of an example, which has its own trial.
  "docs/checkout.md#the-charge-step": ["test/checkout/trial.ci.test.ts", 1],
  "docs/reference/checkout.md#the-charge-step": ["test/checkout/trial.ci.test.ts", 3],
  "docs/reference/webhook-handler.md#2-write-the-handler": ["test/docs/webhook-handler.ci.test.ts", 1],

  // A fragment that needs a JVM and a broker. No test runs its text: the Kafka tests make the same calls.
  "docs/kafka.md#java": ["test/queues/kafka/java-cases.ts", 1],
  "docs/kafka.md#spring-boot": ["test/queues/kafka/java-cases.ts", 1],

  // The block inserts a first row and starts an example. Its test builds and kills that example, with its own commands.
  "examples/go/README.md#a-payment-endpoint-in-go": ["test/clients/go/outside.long.test.ts", 1],
  "examples/java/README.md#a-payment-endpoint-in-java": ["test/clients/java/outside.long.test.ts", 1],

  // An operator's command, or a check that two sidecars share a store. Its test runs the block's text.
  "docs/postgres.md#from-an-empty-database-to-two-sidecars": ["test/store/postgres/docs.ci.test.ts", 1],
  "docs/redis.md#example": ["test/docs/redis.ci.test.ts", 1],
  "docs/reference/effect-rows.md#the-table": ["test/docs/effects.ci.test.ts", 1],
  "docs/reference/removing.md#1-add-your-own-protection": ["test/docs/removing.ci.test.ts", 1],
  "docs/reference/removing.md#2-resolve-unfinished-records": ["test/docs/removing.ci.test.ts", 1],
  "docs/reference/removing.md#5-drain-the-inbox-and-the-outbox": ["test/docs/removing.ci.test.ts", 2],
  "docs/runbook.md#many-records-are-unfinished": ["test/monitoring/week/week.ci.test.ts", 1],

  // A user's test, or a command for development. Its test runs the block's text.
  "docs/reference/test-setups.md#development": ["test/docs/testing.ci.test.ts", 1],
  "docs/reference/test-setups.md#integration-tests": ["test/docs/testing.ci.test.ts", 1],
  "docs/testing.md#unit-tests": ["test/docs/testing.ci.test.ts", 1],

  // One call to the sidecar, so there is no second step to kill or pause before. Its test duplicates it from the text.
  "docs/reference/senders.md#verifying-in-your-handler": ["test/proxy/webhooks/handler-recipe.test.ts", 1],
};
