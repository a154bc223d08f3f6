/** Turns the code blocks of docs/reference/outbox-orms.md into programs. */
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { blockOf, page, ROOT } from "../../docs/followed.ts";
import { execute as go } from "../go/go.ts";
import { build, execute as java, QUICK_JVM } from "../java/java.ts";
import { pythonWithTools } from "../python/python.ts";

export const PAGE = page("docs/reference/outbox-orms.md");
export const ORMS = ["SQLAlchemy", "Django", "Drizzle", "GORM", "Hibernate"] as const;
export type Orm = (typeof ORMS)[number];

/**
 * A command whose last argument is a file with one deposit per line: wallet, cents and note, separated by tabs. It
 * runs them on 8 connections, and prints a line that starts with "failed:" for each error.
 */
export type Writer = readonly [string, ...string[]];
export type Edit = readonly [printed: string | RegExp, replacement: string];

const DRIZZLE = `
import { readFileSync } from "node:fs";
import { drizzle } from "drizzle-orm/node-postgres";
const db = drizzle({ connection: { max: 8, allowExitOnIdle: true } });
for (const [id, cents, note] of readFileSync(process.argv[1], "utf8").split("\\n").map((line) => line.split("\\t"))) {
  deposit(db, id, Number(cents), note).catch((error) => console.log("failed:", (error.cause ?? error).message));
}`;
const BOOT = "test/clients/java/spring/boot4";

/** @throws {Error} if an edit changes nothing. */
function edited(text: string, edits: readonly Edit[]): string {
  return edits.reduce((before, [printed, replacement]) => {
    const after = before.replace(printed, replacement);
    if (after === before) throw new Error(`the code does not contain ${printed}`);
    return after;
  }, text);
}

/** Builds the ORM's block with these edits, in a new folder below `parent`. */
export async function writerOf(orm: Orm, parent: string, edits: readonly Edit[] = []): Promise<Writer> {
  const printed = blockOf(PAGE, orm);
  const code = edited(printed, edits);
  const folder = mkdtempSync(join(parent, orm));
  // Go and Java keep a copy of the block in their program, so that their linters check it.
  const copy = (program: string, name: string) => {
    if (!page(program).includes(printed)) throw new Error(`copy the page's ${orm} block into ${program}`);
    writeFileSync(join(folder, name), page(program).replace(printed, code));
    return join(folder, name);
  };
  switch (orm) {
    case "SQLAlchemy":
    case "Django":
      return [await pythonWithTools(), join(ROOT, "test/clients/python/outbox_writer.py"), orm, code];
    case "Drizzle":
      return [process.execPath, "--input-type=module", "-e", code + DRIZZLE];
    case "GORM": {
      const source = copy("test/clients/go/outbox/main.go", "main.go");
      await go({ folder: "test/clients/go" }, "go", "build", "-o", join(folder, "writer"), source);
      return [join(folder, "writer")];
    }
    case "Hibernate": {
      await build("spring");
      const source = copy(`${BOOT}/src/test/java/io/github/onceward/test/outbox/OutboxWriter.java`, "Writer.java");
      const path = ["-cp", `${folder}:${join(ROOT, BOOT, "target/lib/*")}`];
      await java(folder, {}, "javac", ...QUICK_JVM.map((flag) => `-J${flag}`), ...path, "-d", folder, source);
      return ["java", ...QUICK_JVM, ...path, "io.github.onceward.test.outbox.OutboxWriter"];
    }
  }
}
