/**
 * Frees a buffer's memory without waiting for a garbage collection, which makes the buffer empty. Does nothing if the
 * buffer is only a part of an allocation.
 */
export function freeIfUnshared({ buffer, length }: Buffer): void {
  if (buffer instanceof ArrayBuffer && buffer.byteLength === length) buffer.transfer(0);
}
