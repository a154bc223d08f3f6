import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { hasTool } from "../../support/tools.ts";
import { faultMatrix } from "../matrix/matrix.ts";
import { OFFLINE, openLibraries, runIn } from "./libraries.ts";

let libraries: Awaited<ReturnType<typeof openLibraries>> | undefined;
afterAll(() => libraries?.remove());

faultMatrix("Next.js with Prisma", {
  skip: !hasTool("postgres"),
  async prepare() {
    libraries = await openLibraries();
    const cwd = join(libraries.path, "next");
    runIn(cwd, "../../node_modules/.bin/next", "build");
    return { command: [process.execPath, "server.js"], cwd, env: { ...OFFLINE, NODE_ENV: "production" } };
  },
  more(lab) {
    async function post(ref: string) {
      const headers = { "x-user": "u1", "idempotency-key": ref };
      const init = { method: "POST", headers, body: JSON.stringify({ ref, cents: 100 }), redirect: "manual" } as const;
      const response = await fetch(`${lab().app.url}/${ref}`, init);
      return [response.status, response.headers.get("location"), response.headers.get("idempotent-replayed")];
    }

    it("replays a thrown redirect", async () => {
      const responses = [await post("redirect"), await post("redirect")];
      const location = `/receipts/${await lab().ledger.ids("redirect")}`;
      expect(responses).toEqual([
        [307, location, null],
        [307, location, "true"],
      ]);
    });

    it("replays a thrown notFound", async () => {
      expect([...(await post("not-found")), ...(await post("not-found"))]).toEqual([
        404,
        null,
        null,
        404,
        null,
        "true",
      ]);
      expect(await lab().ledger.ids("not-found")).toHaveLength(1);
    });

    it("neither sends nor stores a redirect that rolled back its payment", async () => {
      const statuses = [(await post("redirect-in-tx"))[0], (await post("redirect-in-tx"))[0]];
      expect([statuses, await lab().ledger.ids("redirect-in-tx")]).toEqual([[500, 409], []]);
    });
  },
});
