import { hostname } from "node:os";
import { expect, it } from "vitest";
import { sleep } from "../../../src/base/wait.ts";
import { beginCommand, completeCommand } from "../../support/commands.ts";
import { gitHubTarget } from "../webhooks/libraries.ts";
import { callsOf, event, eventually, onBothStores, openLab, openReceiver, QUICK } from "./lab.ts";

const SYNCHRONOUS = { targets: undefined };

onBothStores("changing the settings", (store) => {
  it("keeps events deduplicated and ordered across both modes", async (context) => {
    const webhook = { stream: "json:/s", sequence: "json:/n", order: "next" };
    const lab = await openLab(context, store(), { webhook: { ...webhook, ...SYNCHRONOUS } });
    const sent = (n: number) => event(`e${n}`, { s: "a", n }, gitHubTarget("integration", "1"));
    await lab.accept(sent(1));
    expect(lab.deps.inbox.dispatcher).toBeUndefined();
    await lab.reload({ webhook });
    await lab.accept(sent(1), sent(2), sent(4));
    await lab.settled({ parked: 1 });
    await lab.reload({ webhook: { ...webhook, ...SYNCHRONOUS } });
    await lab.accept(sent(2), sent(3));
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["e1@1", "e2@1", "e3@1", "e4@1"]);
  });

  it("drains the backlog of a path that restarts as synchronous", async (context) => {
    const lab = await openLab(context, store(), { isPaused: true });
    await lab.accept(event("a"));
    await lab.restart({ webhook: SYNCHRONOUS });
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["a@1"]);
  });

  it("does not repeat an event that an earlier build recorded in the default namespace", async (context) => {
    const lab = await openLab(context, store(), { isPaused: true });
    await lab.restart({ webhook: { namespace: undefined }, file: { http_namespace: lab.namespace } });
    const old = { ...lab.address(lab.namespace), namespace: "default" };
    const begun = await lab.deps.store.begin(old, beginCommand({ fingerprints: [], owner: hostname() }));
    if (begun.kind === "started") await lab.deps.store.complete(old, completeCommand(begun.record.token));
    await lab.accept(event(old.key), event("new"));
    await lab.settled();
    expect(lab.upstream.ids()).toEqual(["new"]);
  });

  it("keeps the backlog of a removed target, and delivers it when the target returns", async (context) => {
    const audit = await openReceiver(context);
    const both = {
      webhook: { targets: ["upstream", "audit"] },
      targets: { audit: { ...QUICK, url: audit.url, sign: "none", max_attempts: 0 } },
    };
    const lab = await openLab(context, store(), both);
    audit.respond = () => 500;
    await lab.accept(event("a"));
    await eventually(() => expect(audit.received).not.toEqual([]));
    await lab.reload({});
    await lab.accept(event("b"));
    await lab.settled({ waiting: 1 });
    await eventually(() => expect(lab.metrics("audit").cause).toMatch(/^not in the settings/));
    audit.respond = () => 200;
    await lab.reload(both);
    await lab.settled();
    expect([new Set(audit.ids()), lab.upstream.ids()]).toEqual([new Set(["a"]), ["a", "b"]]);
    expect(lab.messages().filter((message) => message.startsWith("restart"))).toEqual([]);
  });

  it("starts no dispatcher and polls nothing for a path that was always synchronous", async (context) => {
    const lab = await openLab(context, store(), { isPaused: true, webhook: SYNCHRONOUS });
    const [open, hasSource] = [callsOf(lab.deps.store.inbox, "open"), callsOf(lab.deps.store.inbox, "hasSource")];
    await lab.dispatch();
    await lab.accept(event("a"));
    await sleep(1500);
    expect([lab.deps.inbox.dispatcher, open.length, hasSource.length]).toEqual([undefined, 0, 1]);
  });
});
