/** Finds the choices without which a pod's guard would not start. src/config/required-choices.ts has the full rule. */
import { CHOICES, type Choice } from "../config/http-settings.ts";
import { CONFIG_FILE_VARIABLE, variableName } from "../config/variables.ts";
import { PREFIX } from "./annotations.ts";
import type { SidecarContainer } from "./template.ts";

/** Short enough that all three fit into an event. The chart's `onceward.v1.checkChoices` has the same texts. */
const ADVICE: Readonly<Record<Choice, string>> = {
  http_scope: "header:authorization keeps the records of 0.11.0, but a retry with a refreshed token executes again",
  http_retry_on:
    "401,408,425,429 is what 0.11.0 did, but a retry executes again if your service sends one after an effect " +
    "(none is always safe)",
  http_namespace: "default keeps the records of 0.11.0, but only one service of the store may use it",
};

/**
 * Names all missing annotations in one message. The injector cannot read a settings file or `envFrom`, which may make
 * the choices or turn the guard off, so with either it leaves the check to the sidecar.
 */
export function findMissingChoices({ env, envFrom }: SidecarContainer): string[] {
  const variable = (name: string) => env.find((one) => one.name === name);
  const isSet = (name: string) => Boolean(variable(name)?.valueFrom ?? String(variable(name)?.value ?? "").trim());
  if (!isSet(variableName("http_upstream")) || isSet(CONFIG_FILE_VARIABLE) || envFrom !== undefined) return [];
  // As in the charts, a store in a Secret counts as shared.
  const isShared = !String(variable(variableName("store"))?.value).startsWith("embedded:");
  const missing = CHOICES.filter((one) => !isSet(variableName(one)) && (isShared || one !== "http_namespace"));
  if (missing.length === 0) return [];
  const nameOf = (choice: Choice) => choice.replaceAll("_", "-");
  const names = missing.map((one) => PREFIX + nameOf(one)).join(", ");
  const advice = missing.map((one) => `For ${nameOf(one)}, ${ADVICE[one]}`);
  return [[`the guard lacks required annotations: add ${names}`, ...advice].join(". ")];
}
