/** Serves the production build on a port that the system picks. */
import { createServer } from "node:http";
import { SCHEMA } from "@onceward/client";
import next from "next";
import { Client } from "pg";

const database = await new Client().connect();
await database.query(SCHEMA);
await database.end();
const app = next({ dir: import.meta.dirname });
await app.prepare();
const server = createServer(app.getRequestHandler());
server.listen(0, "127.0.0.1", () => console.log(`listening ${server.address().port}`));
