import { expect, it } from "vitest";
import { guardedPod, inject, preStopOf } from "./hooks.ts";
import { pod } from "./pods.ts";

const LEGACY = { "onceward.dev/native-sidecar": "false" };
const sleep = (seconds: number) => ({ sleep: { seconds } });
const EXEC = { exec: { command: ["sleep", "3"] } };

it("gives the leaving hook only to a sidecar with the guard's port", () => {
  const [node, flag, leave] = preStopOf(guardedPod());
  expect([node, flag, leave]).toEqual(["/nodejs/bin/node", "-e", expect.stringContaining("SIGWINCH")]);
  expect(preStopOf(guardedPod(LEGACY))).toEqual([node, flag, `setTimeout(() => {}, 5000); ${leave}`]);
  expect(inject(guardedPod(LEGACY)).sidecar.lifecycle.postStart.exec.command).toContain("wait");
  expect(preStopOf(pod())).toEqual([]);
});

it.each([
  ["no hook", [undefined], undefined, 5],
  ["the longest sleep", [sleep(3), sleep(10), undefined], undefined, 15],
  ["10 s for another hook", [EXEC, sleep(3)], undefined, 15],
  ["all but 10 s of the default grace period", [sleep(25)], undefined, 20],
  ["all of a sleep that the grace period allows", [sleep(25)], 60, 30],
  ["nothing if the grace period is short", [sleep(10)], 12, 5],
])("adds to the pause of a non-native sidecar: %s", (_, hooks, terminationGracePeriodSeconds, seconds) => {
  const containers = hooks.map((preStop, n) => ({ name: `app-${n}`, image: "app:1", lifecycle: { preStop } }));
  const [, , script] = preStopOf(pod({ containers, terminationGracePeriodSeconds }, LEGACY));
  expect(script).toBe(`setTimeout(() => {}, ${seconds * 1000})`);
});

it("warns if the guarded container has no preStop hook, although another container has one", () => {
  const given = guardedPod();
  given.spec.containers.unshift({ name: "logs", image: "logs:1", lifecycle: { preStop: EXEC } });
  expect(inject(given).warnings).toEqual([expect.stringMatching(/^container app has no preStop hook.*: add /)]);
  expect(inject(guardedPod({}, { lifecycle: { preStop: EXEC } })).warnings).toEqual([]);
  expect(inject(pod()).warnings).toEqual([]);
});

it("tells the sidecar that its store is deleted with the pod, also if the loss is acknowledged", () => {
  const annotations = { "onceward.dev/store": "embedded", "onceward.dev/acknowledge-event-loss": "true" };
  const names = inject(pod({}, annotations)).sidecar.env.map(({ name }: { name: string }) => name);
  expect(names).toContain("ONCEWARD_EVENT_LOSS_ACKNOWLEDGED");
  expect(names).not.toContain("ONCEWARD_EPHEMERAL_STORE");
});
