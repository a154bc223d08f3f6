import type { Variables } from "./variables.ts";

const SAMPLERS = [
  "always_on",
  "always_off",
  "traceidratio",
  "parentbased_always_on",
  "parentbased_always_off",
  "parentbased_traceidratio",
] as const;

/** Which calls are traced. */
export interface Sampling {
  /** True if the caller's decision is followed when it has a trace. */
  readonly byParent: boolean;
  /** Share of new traces that are sampled, from 0 to 1. Without `byParent` it also applies to traces of callers. */
  readonly ratio: number;
}

export function readSampler(variables: Variables): Sampling {
  const name = variables.choice("OTEL_TRACES_SAMPLER", SAMPLERS, "parentbased_always_on");
  const argument = variables.text("OTEL_TRACES_SAMPLER_ARG");
  const byParent = name.startsWith("parentbased_");
  if (name.endsWith("traceidratio")) return { byParent, ratio: readRatio(variables, argument) };
  if (argument !== undefined) {
    variables.report(`OTEL_TRACES_SAMPLER_ARG=${argument} is not used: OTEL_TRACES_SAMPLER is ${name}`);
  }
  return { byParent, ratio: name.endsWith("always_off") ? 0 : 1 };
}

function readRatio(variables: Variables, text = "1"): number {
  const ratio = Number(text);
  if (ratio >= 0 && ratio <= 1) return ratio;
  variables.report(`OTEL_TRACES_SAMPLER_ARG=${text} is not a ratio from 0 to 1: 1 is used`);
  return 1;
}
