import { showSecretPath } from "../../base/pasted-secret.ts";
import { inputSchema } from "../input-schema.ts";
import { setting } from "../setting.ts";
import { duration, path } from "../values.ts";
import { describeAddressMap, parseAddressMap } from "./address-map.ts";
import { parseDurability } from "./durability.ts";

const MINUTE = 60_000;

/** How the sidecar connects to Redis, and what it waits for. */
export const REDIS_SETTINGS = {
  durability: setting(
    inputSchema(parseDurability),
    "",
    "What Redis must confirm before a response: `none`, `replicas:N` (N replicas have the write) or `synced:N` " +
      "(it is on the disks of the master and N replicas). It must be set for Sentinel, a Redis with a replica or " +
      "without AOF, and a PostgreSQL with an asynchronous replica. `none` accepts the loss of the " +
      "latest writes.",
  ),
  redis_command_timeout: setting(
    duration({ min: 10, max: MINUTE }),
    "1s",
    "Redis command timeout. A call that exceeds it fails with UNAVAILABLE.",
  ),
  redis_connect_timeout: setting(
    duration({ min: 10, max: MINUTE }),
    "1s",
    "Redis connection timeout, including the DNS lookup.",
  ),
  redis_address_map: setting(
    inputSchema(parseAddressMap, { list: true }),
    "",
    "Where to reach the addresses that cluster nodes or sentinels announce, behind NAT: `announced=reachable,…`.",
    describeAddressMap,
  ),
  redis_ca: setting(
    path,
    "",
    "PEM file of the CAs trusted for rediss:// servers, including lease nodes. If unset, Node's default CAs apply. " +
      "This file and the following ones are reloaded for each connection.",
  ),
  redis_certificate: setting(path, "", "PEM file of the client certificate, for a Redis that requires mutual TLS."),
  redis_private_key: setting(path, "", "PEM file of the client certificate's private key."),
  redis_password_file: setting(
    path,
    "",
    "Password file for every Redis whose URL has none, including lease nodes. Keeps the password out of process lists.",
    showSecretPath,
  ),
  redis_sentinel_username: setting(
    inputSchema(String),
    "",
    "ACL user for the sentinels. The URL's user is the master's.",
  ),
  redis_sentinel_password_file: setting(path, "", "Password file for the sentinels.", showSecretPath),
} as const;
