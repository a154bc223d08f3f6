import { OncewardError } from "../../src/base/errors.ts";

/** A parser under test. The first byte of an input chooses a variant, such as the RPC. */
export interface Target {
  /** Valid inputs to start from. */
  seeds(seed: number): Buffer[] | Promise<Buffer[]>;
  /** Returns a short text for what happened; inputs with a new one are mutated further. Throws on a finding. */
  run(input: Buffer): string | Promise<string>;
}

export function withVariant(variant: number, bytes: Uint8Array | string): Buffer {
  return Buffer.concat([Buffer.of(variant), Buffer.from(bytes)]);
}

export function variantOf<T>(input: Buffer, variants: readonly T[]): T {
  return variants[(input[0] ?? 0) % variants.length] as T;
}

/** Describes an error with one of these codes, and throws any other. */
export function rejection(error: unknown, ...codes: readonly string[]): string {
  if (!(error instanceof OncewardError && codes.includes(error.code))) throw error;
  return error.cause instanceof Error ? error.cause.message : error.message;
}
