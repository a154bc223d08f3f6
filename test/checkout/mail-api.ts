/** A stand-in for a mail API that accepts no idempotency key. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { json } from "node:stream/consumers";
import { reservePort } from "../support/ports.ts";

interface Mail {
  readonly to: string;
  readonly order: string;
}

/** A status, or a 200 whose body never ends. 302 redirects to a login page, and 303 to a 404. */
export type MailResponse = number | "endless body";

function write(response: ServerResponse, status: MailResponse): void {
  if (status === "endless body") {
    // A steady trickle also defeats a timeout that applies to each read.
    const trickle = setInterval(() => (response.destroyed ? clearInterval(trickle) : response.write(" ")), 100);
    return;
  }
  if (status === 302 || status === 303) response.setHeader("location", status === 302 ? "/login" : "/missing");
  response.writeHead(status).end();
}

/** It rejects connections until `listen` is called. */
export async function openMailApi(
  cleanup: AsyncDisposableStack,
  respond: (mail: Mail, request: IncomingMessage) => Promise<MailResponse>,
) {
  const port = await reservePort();
  // Closing an idle connection could race with a request, whose outcome would then be unknown.
  const server = createServer({ keepAliveTimeout: 0 }, async (request, response) => {
    if (request.method === "GET") return write(response, request.url === "/login" ? 200 : 404);
    const mail = await json(request).catch(() => undefined);
    if (!request.headers["user-agent"]) return write(response, 403); // as Resend does
    const isMail = request.method === "POST" && request.url?.endsWith("/send") && mail instanceof Object;
    write(response, isMail ? await respond(mail as Mail, request) : 400);
  });
  cleanup.defer(() => server.close().closeAllConnections());
  return {
    port,
    url: `http://127.0.0.1:${port}`,
    listen: async () => void (await once(server.listen(port, "127.0.0.1"), "listening")),
  };
}
