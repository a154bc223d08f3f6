import { expect, it } from "vitest";
import { uniqueId } from "../../src/base/random.ts";
import { type On, resourceOf } from "../support/leased.ts";

/** Calls that race with a change of the lease's holder. */
export function leaseRaceCases(on: On): void {
  it("returns a holder's lease to a resume call with its lease id, but never grants a new lease that way", async () => {
    const resource = resourceOf(on);
    const leaseId = uniqueId();
    expect(await resource.resume(leaseId)).toBeUndefined();
    const held = await resource.hold({ leaseId });
    expect(await resource.resume(leaseId)).toMatchObject({ kind: "acquired", token: held.token });
    expect(await resource.resume(uniqueId())).toBeUndefined();
    await resource.release(held);
    expect(await resource.resume(leaseId)).toBeUndefined();
    expect((await resource.acquire()).kind).toBe("acquired");
  });

  it("force-releases only the lease with the given token, not a later lease", async () => {
    const resource = resourceOf(on);
    const first = await resource.hold();
    await resource.release(first);
    const second = await resource.hold();
    expect(await resource.force(first.token)).toEqual({ kind: "fenced" });
    expect((await resource.renew(second)).kind).toBe("renewed");
    expect(await resource.check(second.token)).toEqual({ kind: "current" });
    expect(await resource.force(second.token)).toEqual({ kind: "released" });
    expect(await resource.renew(second)).toEqual({ kind: "lost" });
    expect(await resource.check(second.token)).toEqual({ kind: "stale" });
    expect(await resource.force(second.token)).toEqual({ kind: "not_held" });
    expect((await resource.hold()).token).toBeGreaterThan(second.token);
  });

  it("never reports not_held from a forced release that revoked a lease", async () => {
    for (let round = 0; round < 40; round++) {
      const resource = resourceOf(on);
      const first = await resource.hold();
      const leaseId = uniqueId();
      const [, forced, next] = await Promise.all([
        resource.release(first),
        resource.force(),
        resource.acquire({ leaseId }).catch(() => undefined), // votes may be split
      ]);
      if (next?.kind !== "acquired" || forced.kind !== "not_held") continue;
      expect((await resource.renew({ leaseId, token: next.token })).kind).toBe("renewed");
    }
  });
}
