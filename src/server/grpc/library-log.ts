import { setLogger } from "@grpc/grpc-js";
import { truncateUtf8 } from "../../base/text.ts";
import type { Logger } from "../../telemetry/logger.ts";

const MESSAGE_BYTES_MAX = 4096;
/** A message about an unreadable header. It quotes the header, which may be a caller's credential. */
const BAD_HEADER = /^(Failed to add metadata entry [^:]*):[\s\S]*/;

/**
 * Writes grpc-js's messages to the sidecar's log instead of stderr. The level is `debug`, as any caller can cause them.
 */
export function logLibraryMessages(logger: Logger): void {
  const log = (...parts: readonly unknown[]) => {
    const message = parts.join(" ").replace(BAD_HEADER, "$1");
    logger.debug({ grpc: truncateUtf8(message, MESSAGE_BYTES_MAX) }, "gRPC library message");
  };
  setLogger({ error: log, info: log, debug: log });
}
