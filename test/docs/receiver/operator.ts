/** An operator who handles dead letters with the page's commands and table. */
import { join } from "node:path";
import { expect } from "vitest";
import { labels, paste } from "../../cli/process.ts";
import { programFolder } from "../../support/postgres-server.ts";
import { blockOf, linesOf } from "../followed.ts";
import { type Lab, PAGE } from "./lab.ts";

const [LIST = "", SHOW = ""] = linesOf(PAGE, "show");
const REPAIRS = linesOf(PAGE, "repair");

async function shell(script: string, address: string, variables: Readonly<Record<string, unknown>> = {}) {
  const assignments = Object.entries(variables).map(([name, value]) => `${name}='${value}'; `);
  const { code, stdout, stderr } = await paste(assignments.join("") + script, address);
  expect(code, `${script}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}

/** Returns the commands that each payment needed. The causes must have been fixed. */
export async function repairAll(lab: Lab): Promise<Record<string, string>> {
  const done: Record<string, string> = {};
  const rows = (await shell(LIST, lab.grpc.sender)).split("\n").filter((row) => row.includes(" DEAD "));
  for (const [EVENT] of rows.map((row) => row.split(" "))) {
    const shown = await shell(SHOW, lab.grpc.sender, { EVENT });
    const { body = "", "event id": ID } = labels(shown);
    const check = blockOf(PAGE, "check").replace("psql", join(programFolder(), "psql"));
    const found = await shell(check, lab.grpc.guard, { ID, DATABASE_URL: lab.url });
    const { key: KEY, token: SEEN, state } = labels(found);
    const { id, cents } = JSON.parse(body);
    const isStuck = state === "SUCCEEDED" || shown.includes("key-reused");
    const commands = commandsFor({ state, isBooked: /^booked$/m.test(found), isValid: cents > 0, isStuck });
    for (const words of commands) {
      const command = REPAIRS.find((line) => line.includes(` ${words} `)) ?? "false";
      await shell(command, command.includes(" inbox ") ? lab.grpc.sender : lab.grpc.guard, { EVENT, KEY, SEEN });
    }
    done[id] = commands.join(" ");
  }
  return done;
}

/** Runs the command that the page's list of gaps prints. */
export async function skipDiscarded({ grpc }: Lab): Promise<void> {
  const listed = labels(await shell(blockOf(PAGE, "gaps"), grpc.sender));
  await shell(listed["to continue"] ?? "false", grpc.sender);
}

type Findings = { readonly state: string | undefined } & Readonly<Record<"isBooked" | "isValid" | "isStuck", boolean>>;

function commandsFor({ state, isBooked, isValid, isStuck }: Findings): string[] {
  if (state === "UNKNOWN") return [isBooked ? "--succeeded" : "--retry", "redrive"];
  if (isBooked || !isValid) return ["discard"];
  return isStuck ? ["forget", "redrive"] : ["redrive"];
}
