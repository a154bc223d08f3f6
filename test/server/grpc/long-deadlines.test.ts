import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { removeLongDeadline } from "../../../src/server/grpc/long-deadlines.ts";
import { eventually } from "../../support/eventually.ts";
import { fresh, openWire, type Wire } from "../../support/wire.ts";

const DAY = 86_400_000;
const LONG_WAIT = { timeout: 20_000 };

let wire: Wire;
beforeAll(async () => {
  wire = await openWire();
});
afterAll(() => wire.stop());

describe("a call with a very long deadline", () => {
  it.each([24, 25, 30, 400])("is served and can wait normally: %i days", async (days) => {
    const deadlineMs = days * DAY;
    const address = fresh();
    const { outcome, attempt } = await wire.client.begin({ address }, { deadlineMs });
    expect(outcome).toBe("STARTED");
    const waiting = wire.client.begin({ address, waitMs: 20_000 }, { deadlineMs });
    await eventually(() => wire.deps.waiting.waiting > 0, LONG_WAIT);
    const fencingToken = attempt?.fencingToken ?? 0;
    await wire.client.complete({ address, fencingToken, kind: "SUCCEEDED" }, { deadlineMs });
    expect(await waiting).toMatchObject({ outcome: "REPLAY" });
  });
});

describe("the grpc-timeout header", () => {
  const headerAfterFilter = (timeout: string) => {
    const headers = { "grpc-timeout": timeout };
    removeLongDeadline(headers);
    return headers["grpc-timeout"];
  };

  it("is kept if it fits in a timer or is malformed", () => {
    for (const near of ["1n", "99999999u", "99999999m", "2147483S", "35791M", "596H", "0S", "soon", "5d"]) {
      expect(headerAfterFilter(near)).toBe(near);
    }
  });

  it("is removed if it would overflow a timer", () => {
    for (const far of ["2147484S", "35792M", "597H", "99999999S", "99999999M", "99999999H"]) {
      expect(headerAfterFilter(far)).toBeUndefined();
    }
  });
});
