/** The least that takes OTLP over HTTP: says yes to everything, and looks at nothing. */
import { createServer } from "node:http";
import { listenAndAnnounce } from "./announce.ts";

const server = createServer((request, response) => {
  request.resume();
  request.on("end", () => response.writeHead(200).end());
});
listenAndAnnounce(server);
