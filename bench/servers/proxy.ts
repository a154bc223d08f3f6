/** A plain reverse proxy without deduplication, for the upstream `host:port` in its argument. */
import { Agent, createServer, request } from "node:http";
import { AGENT_OPTIONS } from "../../src/proxy/http/agent.ts";
import { listenAndAnnounce } from "./announce.ts";

const [host, port] = (process.argv[2] ?? "").split(":");
const agent = new Agent(AGENT_OPTIONS);

listenAndAnnounce(
  createServer((incoming, response) => {
    const { method, url: path, headers } = incoming;
    const outgoing = request({ host, port, agent, method, path, headers }, (upstream) => {
      upstream.pipe(response.writeHead(upstream.statusCode ?? 502, upstream.headers));
    });
    incoming.pipe(outgoing.on("error", () => response.destroy()));
  }),
);
