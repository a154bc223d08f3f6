/** The TypeScript caller of test/network/callers.ts, which describes its input and output. */
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { type Onceward, openOnceward } from "../../../clients/typescript/src/index.ts";

const clients = new Map<string, Onceward>();
for await (const line of createInterface(process.stdin)) {
  const [address = "", key = ""] = line.split(" ");
  const client = clients.get(address) ?? openOnceward({ address });
  clients.set(address, client);
  const effect = () => {
    console.log("ran", key);
    return sleep(1500, key);
  };
  client.once("charge", key, effect).then(
    () => console.log("ok", key),
    (error) => console.log("failed", key, `${error}`),
  );
}
process.exit();
