import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it, onTestFinished } from "vitest";
import { rejectMalformed } from "../../src/proxy/http/malformed.ts";

setFlagsFromString("--expose-gc");
const collect: () => void = runInNewContext("gc");

it("an idle connection does not keep its last response in memory", async () => {
  const responses: WeakRef<object>[] = [];
  const server = createServer((_, response) => responses.push(new WeakRef(response.end("ok"))));
  rejectMalformed(server, {} as Parameters<typeof rejectMalformed>[1]); // a valid request uses no telemetry
  await once(server.listen(0, "127.0.0.1"), "listening");
  const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
  onTestFinished(() => {
    socket.destroy();
    server.close();
  });
  socket.write("GET / HTTP/1.1\r\nHost: shop\r\n\r\n");
  await once(socket, "data");
  await pause(1); // a WeakRef keeps its target until the current task ends
  collect();
  expect(responses.map((response) => response.deref() === undefined)).toEqual([true]);
});
