import { isIP } from "node:net";
import { type ChannelCredentials, credentials } from "@grpc/grpc-js";

/** The part of grpc-js's private connector that holds the options for Node's TLS. */
interface Connector {
  readonly connectionOptions?: { servername?: string };
}

/**
 * Lets this process's gRPC clients connect over TLS to an IP address, such as that of a telemetry collector. grpc-js
 * passes every host as the TLS server name, and Node rejects an IP address there. Without a server name, the
 * certificate is checked against the address. The OpenTelemetry exporters create their own credentials objects, so the
 * credentials' prototype is patched.
 */
export function allowIpAddressHosts(): void {
  const prototype: ChannelCredentials = Object.getPrototypeOf(credentials.createSsl());
  const create = prototype._createSecureConnector;
  prototype._createSecureConnector = function (...args) {
    const connector = create.apply(this, args);
    const { connectionOptions } = connector as Connector;
    if (isIP(connectionOptions?.servername ?? "") !== 0) delete connectionOptions?.servername;
    return connector;
  };
}
