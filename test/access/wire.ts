/** Calls a secured sidecar with plain grpc-js and node:https. */
import { readFileSync } from "node:fs";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import * as grpc from "@grpc/grpc-js";
import { type CallOptions, type Client, openClient } from "../support/grpc.ts";
import type { Credentials, SecuredSidecar } from "../support/secured.ts";

export type PairFiles = Credentials["client"]["good"];

/** Longest wait for a condition. */
export const BOUND = { timeout: 20_000 };

export function bearer(token: string | undefined): CallOptions {
  return token === undefined ? {} : { metadata: { authorization: `Bearer ${token}` } };
}

/** A gRPC client on a TLS connection of its own. */
export function tlsClient({ files, ready }: SecuredSidecar, pair?: PairFiles): Client {
  const [key, certificate] = pair === undefined ? [] : [readFileSync(pair.privateKey), readFileSync(pair.certificate)];
  const credentials = grpc.credentials.createSsl(readFileSync(files.ca), key, certificate);
  return openClient(ready.listen.replace("127.0.0.1", "localhost"), credentials);
}

interface Sender {
  readonly token?: string | undefined;
  readonly pair?: PairFiles | undefined;
}

export interface JsonResponse {
  readonly status: number;
  readonly challenge: string | undefined;
  readonly body: { readonly code?: string; readonly message?: string } & Record<string, unknown>;
}

/** @param method such as `AdminService/GetStats` */
export function postJson(
  { files, ready }: SecuredSidecar,
  method: string,
  message: object,
  { token, pair }: Sender = {},
): Promise<JsonResponse> {
  const options = {
    method: "POST",
    headers: { "content-type": "application/json", ...bearer(token).metadata },
    ca: readFileSync(files.ca),
    ...(pair && { cert: readFileSync(pair.certificate), key: readFileSync(pair.privateKey) }),
  };
  return new Promise((resolve, reject) => {
    const sent = request(`https://${ready.web}/onceward.v1.${method}`, options, async (response) => {
      const { statusCode: status = 0, headers } = response;
      resolve({ status, challenge: headers["www-authenticate"], body: JSON.parse(await text(response)) });
    });
    sent.on("error", reject).end(JSON.stringify(message));
  });
}

/** The value of one series, given with its labels. */
export async function metric(sidecar: SecuredSidecar, series: string): Promise<number> {
  const line = (await sidecar.metrics()).split("\n").find((one) => one.startsWith(`${series} `));
  return Number(line?.slice(series.length));
}

export function rejections(sidecar: SecuredSidecar, reason: string): Promise<number> {
  return metric(sidecar, `onceward_access_rejections_total{onceward_rejection="${reason}"}`);
}
