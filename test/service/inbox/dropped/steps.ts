import { post } from "../../../proxy/inbox/lab.ts";
import { sendNow } from "../../../support/webhook-lab.ts";
import { type InboxLab, ORDERS } from "../lab.ts";

/** A custom sender that signs like GitHub. */
export const HMAC = {
  scheme: "hmac",
  secrets: "env:GITHUB_SECRET",
  signature: "header:X-Hub-Signature-256",
  prefix: "sha256=",
  id: "json:/id",
};
export const PATHS = [
  ["an inbox path", {}],
  ["a synchronous path", { targets: undefined }],
] as const;

export function send(
  lab: InboxLab,
  payload: object | string,
  headers = {},
  scheme: Parameters<typeof sendNow>[0] = "github",
) {
  const sent = sendNow(scheme, payload);
  return post(lab.sidecar().http ?? "", { ...sent, headers: { ...sent.headers, ...headers } }, "/hook");
}

/** Enqueues events of the stream `s`, such as `old-2` with the number 2, each after the previous one has left. */
export async function enqueueInTurn(lab: InboxLab, ...keys: string[]) {
  for (const key of keys) {
    await lab.enqueue(key, "s", Number(key.split("-")[1]));
    await lab.settle();
  }
}

export async function staleKeys(lab: InboxLab, queue: object = ORDERS) {
  return (await lab.call("ListDeliveries", { ...queue, state: "STALE" })).deliveries.map(({ key }) => key);
}

export async function warningOf(client: ReturnType<InboxLab["client"]>, code: string) {
  return (await client.call("AdminService/GetServerInfo", {})).warnings.find((one) => one.code === code)?.message;
}

/** The value of the first series that matches; NaN if there is none. */
export async function metric(lab: InboxLab, series: string) {
  const text = await (await fetch(`http://${lab.sidecar().ops}/metrics`)).text();
  return Number(new RegExp(`^onceward_${series}.* (\\d+)$`, "m").exec(text)?.[1]);
}

export const drops = (lab: InboxLab) => metric(lab, 'inbox_unexpected_drops_total.*"stale"');
