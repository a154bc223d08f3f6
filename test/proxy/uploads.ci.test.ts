/** An upstream that responds with 202 before it reads an upload. */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { promisify } from "node:util";
import { expect, it, onTestFinished, vi } from "vitest";
import { Connections } from "../../src/proxy/http/connections.ts";
import { openGuarded } from "../support/guarded.ts";
import { freshFolder } from "../support/sidecar.ts";
import { rawUpstream } from "./raw-http.ts";

const ACCEPTED = "HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n\r\n";

it("gets all of curl's uploads with Expect, on one connection", async () => {
  const sizes: Promise<number | string>[] = [];
  const upstream = await rawUpstream((request) => {
    request.socket.write(`HTTP/1.1 100 Continue\r\n\r\n${ACCEPTED}`);
    sizes.push(buffer(request).then(({ length }) => length, String));
  });
  const guard = await openGuarded(upstream.address);
  const folder = freshFolder();
  onTestFinished(() => guard.close().finally(folder.remove));
  writeFileSync(`${folder.path}/upload`, Buffer.alloc(2_000_000));
  const upload = ["--upload-file", `${folder.path}/upload`, `http://${guard.address}/file`];
  const options = ["--silent", "--noproxy", "*", "--write-out", "%{http_code} %{num_connects},"];
  const { stdout } = await promisify(execFile)("curl", [...options, ...Array(10).fill(upload).flat()]);
  expect(await Promise.all(sizes)).toEqual(Array(10).fill(2_000_000));
  expect(stdout).toBe(`202 1,${"202 0,".repeat(9)}`);
});

it("has its connection closed if it does not read a guarded upload for 75 s", async () => {
  const opened = vi.spyOn(Connections.prototype, "openUpstream");
  const setTimeout = Socket.prototype.setTimeout;
  vi.spyOn(Socket.prototype, "setTimeout").mockImplementation(function (this: Socket, ms, listener) {
    const isUpstream = this === opened.mock.results[0]?.value;
    return setTimeout.call(this, isUpstream && ms === 75_000 ? 100 : ms, listener);
  });
  onTestFinished(() => void vi.restoreAllMocks());
  const upstream = await rawUpstream(({ socket }) => socket.write(ACCEPTED));
  const guard = await openGuarded(upstream.address);
  onTestFinished(() => guard.close());
  const headers = { authorization: "Bearer a", "idempotency-key": "k" };
  const response = await fetch(`http://${guard.address}/`, { method: "POST", headers, body: Buffer.alloc(9_000_000) });
  expect(response.status).toBe(202);
  await expect.poll(() => opened.mock.results[0]?.value.destroyed).toBe(true);
});
