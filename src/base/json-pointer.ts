/** JSON Pointer (RFC 6901). */

/** The unescaped segments of a pointer, outermost first. */
export type JsonPointer = readonly string[];

/** Parses a pointer such as `/order/id`. Returns undefined if it is malformed or empty. */
export function parseJsonPointer(text: string): JsonPointer | undefined {
  if (!text.startsWith("/") || /~(?![01])/.test(text)) return undefined;
  const segments = text.slice(1).split("/");
  return segments.map((segment) => segment.replaceAll("~1", "/").replaceAll("~0", "~"));
}

export function formatJsonPointer(pointer: JsonPointer): string {
  return pointer.map((segment) => `/${segment.replaceAll("~", "~0").replaceAll("/", "~1")}`).join("");
}

/** The value that a pointer refers to, or undefined. Inherited properties and an array's `length` are not found. */
export function valueAtPointer(document: unknown, pointer: JsonPointer): unknown {
  let value = document;
  for (const segment of pointer) {
    if (typeof value !== "object" || value === null) return undefined;
    const property = Object.getOwnPropertyDescriptor(value, segment);
    value = property?.enumerable ? property.value : undefined;
  }
  return value;
}
