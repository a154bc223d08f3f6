/** Lists the public names and defaults, from the program's own tables. */
import { readFileSync } from "node:fs";
import { crc32 } from "node:zlib";
import type { Command, Option } from "commander";
import { parse } from "yaml";
import * as z from "zod";
import * as client from "../../clients/typescript/src/index.ts";
import { ERRORS } from "../../src/base/errors.ts";
import { EXIT_CODE } from "../../src/base/exit-code.ts";
import { COMMANDS } from "../../src/cli/commands.ts";
import { whoAmI } from "../../src/cli/whoami.ts";
import { INJECTOR_SETTINGS, injectorVariable } from "../../src/config/injector-settings.ts";
import { POLICIES, SETTINGS } from "../../src/config/settings.ts";
import { variableName } from "../../src/config/variables.ts";
import { ANNOTATIONS, INJECT_LABEL, PREFIX, STATUS_ANNOTATION } from "../../src/injector/annotations.ts";
import { METRICS } from "../../src/telemetry/metrics.ts";
import { prometheusName } from "../../src/telemetry/prometheus.ts";

/** The released messages and RPCs. Its checksum has a line, so that replacing the file is a visible break. */
const DESCRIPTORS = "released.binpb";

/**
 * Each line has a name and, after `=`, its type or default. It ends in a checksum, so that a search and replace across
 * the repository cannot silently change both the code and released.json.
 */
export async function promises(): Promise<string[]> {
  const commands = await Promise.all(COMMANDS.map(async ({ load }) => ofCommand((await load())(), "command")));
  const lines = [
    ...Object.entries(SETTINGS).map(([name, one]) => `setting ${variableName(name)} = ${shown(one.default)}`),
    ...Object.keys(POLICIES).map((name) => `setting ${name} of a namespace`),
    ...Object.entries(INJECTOR_SETTINGS).map(
      ([name, one]) => `setting ${injectorVariable(name)} = ${shown(one.default)}`,
    ),
    ...Object.entries(ERRORS).map(([reason, { status }]) => `error ${reason} = ${status}`),
    ...Object.values(METRICS).flatMap((metric) => [
      `metric ${metric.name} = ${metric.kind} of ${metric.unit}, in Prometheus ${prometheusName(metric)}`,
      ...metric.attributes.map((attribute) => `metric ${metric.name} by ${attribute}`),
    ]),
    ...Object.entries(EXIT_CODE).map(([name, status]) => `exit status ${name} = ${status}`),
    ...commands.flat(),
    ...["onceward", "onceward-lib"].flatMap(ofChart),
    ...[INJECT_LABEL, STATUS_ANNOTATION].map((name) => `mark of a pod ${name}`),
    ...Object.entries(ANNOTATIONS).flatMap(([name, { schema }]) => ofAnnotation(PREFIX + name, schema)),
    ...Object.keys(client).map((name) => `client exports ${name}`),
    `file ${DESCRIPTORS} = ${crc32(readFileSync(new URL(DESCRIPTORS, import.meta.url))).toString(36)}`,
  ];
  return lines.map((line) => `${line} #${crc32(line).toString(36)}`);
}

/** Formats a value as JSON, with quotation marks that need no escaping within JSON. */
function shown(value: unknown): string {
  return value === undefined ? "none" : JSON.stringify(value).replaceAll('"', "'");
}

/** A new required argument or option breaks existing scripts, so all required ones form one line. */
function ofCommand(command: Command, before: string): string[] {
  const name = `${before} ${command.name()}`;
  const needed = [
    ...command.registeredArguments.filter((one) => one.required).map((one) => one.name()),
    ...command.options.filter((one) => one.mandatory).map((one) => one.long),
  ];
  return [
    `${name} needs = ${needed.join(", ") || "nothing"}`,
    ...command.options.flatMap((one) => ofOption(one, name)),
    ...command
      .createHelp()
      .visibleCommands(command)
      .flatMap((one) => ofCommand(one, name)),
  ];
}

function ofOption({ long, short, required, defaultValue, argChoices = [] }: Option, command: string): string[] {
  const fallback = defaultValue === whoAmI() ? "user@host" : shown(defaultValue);
  return [
    `${command} ${long} = ${required ? `value, default ${fallback}` : "flag"}`,
    ...(short === undefined ? [] : [`${command} ${long} by ${short}`]),
    ...argChoices.map((choice) => `${command} ${long} ${choice}`),
  ];
}

interface Schema {
  readonly type?: string;
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, Schema>>;
}

function ofChart(chart: string): string[] {
  const read = (file: string) => readFileSync(new URL(`../../charts/${chart}/${file}`, import.meta.url), "utf8");
  const { properties }: Schema = JSON.parse(read("values.schema.json"));
  return ofValues(properties, parse(read("values.yaml")), `chart ${chart}, value `);
}

function ofValues(schemas: Schema["properties"], values: unknown, before: string): string[] {
  return Object.entries(schemas ?? {}).flatMap(([key, { type = "choice", enum: choices = [], properties }]) => {
    const name = `${before}${key}`;
    const value = (values as Readonly<Record<string, unknown>> | undefined)?.[key];
    const inner = ofValues(properties, value, `${name}.`);
    const isGroup = inner.length > 0 && Object.keys(value ?? {}).length > 0;
    const own = isGroup ? [] : [`${name} = ${type}, default ${shown(value)}`];
    return [...own, ...choices.map((choice) => `${name} may be ${shown(choice)}`), ...inner];
  });
}

function ofAnnotation(name: string, schema: z.ZodType): string[] {
  const { enum: choices = [] } = z.toJSONSchema(schema, { io: "input" });
  return [`annotation ${name}`, ...choices.map((choice) => `annotation ${name} may be ${shown(choice)}`)];
}
