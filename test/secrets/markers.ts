/** Secrets that can be recognized in any output. */
import { authority } from "../support/certificates.ts";

/** Valid in base64, in a URL and in a variable's name. */
const MARKER = "m4rk3rzz";
export const PASSWORD = MARKER.repeat(4);
export const WHSEC = `whsec_${PASSWORD}`;
export const TOKEN = `ow_${PASSWORD.padEnd(43, "z")}`;

export const CA = authority("Marker CA");
export const IDENTITY = CA.issue("localhost", { names: ["localhost", "127.0.0.1"] });
export const PRIVATE_KEY = IDENTITY.privateKey;

const base64 = (text: string) => Buffer.from(text).toString("base64");
export const ENCODED_KEY = base64(PRIVATE_KEY);

/** The marker as text, and as it looks in hex, base64 and a serialized Buffer, before and after base64 decoding. */
const FORMS = [
  MARKER,
  ...[Buffer.from(MARKER), Buffer.from(MARKER, "base64")].flatMap((bytes) => [bytes.toString("hex"), bytes.join()]),
  ...["", "x", "xx"].map((shift) => base64(shift + PASSWORD).slice(4, 20)),
  // The start of a key's body is the same for every key.
  PRIVATE_KEY.split("\n")[2]!.slice(0, 16),
  ENCODED_KEY.slice(140, 160),
].map((form) => form.toLowerCase());

/** Returns the lines of an output that contain a secret. */
export function leaksIn(output: string): string[] {
  return output.split("\n").filter((line) => FORMS.some((form) => line.toLowerCase().includes(form)));
}
