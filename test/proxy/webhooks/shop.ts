/**
 * A service that takes payments by webhook, as docs/webhooks.md advises: what an event changes and the event's id are
 * written in one transaction. As a program it listens on the socket and writes into the database that it is given.
 */
import { createServer } from "node:http";
import { DatabaseSync } from "node:sqlite";
import { setTimeout as pause } from "node:timers/promises";

/** How long the work on an event takes before and after its transaction, ms: when to be killed. */
const WORK_MS = 5;

export function openBooks(file: string): DatabaseSync {
  const books = new DatabaseSync(file);
  books.exec(`PRAGMA busy_timeout = 10000; PRAGMA journal_mode = WAL;
    CREATE TABLE IF NOT EXISTS events (id TEXT PRIMARY KEY, amount INT);
    CREATE TABLE IF NOT EXISTS calls (id TEXT);
    CREATE TABLE IF NOT EXISTS account (balance INT);
    INSERT INTO account SELECT 0 WHERE NOT EXISTS (SELECT * FROM account);`);
  return books;
}

if (import.meta.main) {
  const [socket = "", file = ""] = process.argv.slice(2);
  const books = openBooks(file);
  const server = createServer(async (request, response) => {
    const { id, amount } = JSON.parse(Buffer.concat(await request.toArray()).toString());
    books.prepare("INSERT INTO calls VALUES (?)").run(id);
    await pause(WORK_MS);
    books.exec("BEGIN IMMEDIATE");
    const { changes } = books.prepare("INSERT OR IGNORE INTO events VALUES (?, ?)").run(id, amount);
    if (changes === 1) books.prepare("UPDATE account SET balance = balance + ?").run(amount);
    books.exec("COMMIT");
    await pause(WORK_MS);
    response.end();
  });
  server.listen(socket, () => process.stdout.write("ready\n"));
}
