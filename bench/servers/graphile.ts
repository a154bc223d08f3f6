/** Graphile Worker with one task, which posts the job's payload. Arguments: database URL, target URL, concurrency. */
import { request } from "node:http";
import { run } from "graphile-worker";

const [connectionString = "", target = "", concurrency] = process.argv.slice(2);

function post(payload: unknown): Promise<void> {
  return new Promise((resolve, reject) => {
    const outgoing = request(target, { method: "POST", headers: { "content-type": "application/json" } });
    outgoing.on("response", (response) => response.resume().on("end", resolve));
    outgoing.on("error", reject).end(JSON.stringify(payload));
  });
}

await run({ connectionString, concurrency: Number(concurrency), taskList: { post } });
process.stdout.write("ready\n");
