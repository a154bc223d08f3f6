import { describe, expect, it } from "vitest";
import { grpcMethods, type ServiceName } from "../../../src/server/grpc/methods.ts";
import { protos } from "../../support/protos.ts";

const NAMES: readonly ServiceName[] = [
  "AdminService",
  "IdempotencyService",
  "InboxService",
  "LeaseService",
  "SequenceService",
];

describe.each(NAMES)("the served definition of %s", (name) => {
  const { service } = protos().onceward.v1[name];
  const served = grpcMethods(name, Object.keys(service));

  it("has the methods declared in proto/", () => {
    const about = (definition: typeof served) =>
      Object.entries(definition).map(([method, { path, requestStream, responseStream }]) => {
        return [method, { path, requestStream, responseStream }];
      });
    expect(about(served)).toEqual(about(service));
  });

  it("decodes and encodes empty messages as proto-loader does", () => {
    for (const [method, mine] of Object.entries(served)) {
      const theirs = (service as typeof served)[method];
      expect(mine.requestDeserialize(Buffer.alloc(0))).toEqual(theirs?.requestDeserialize(Buffer.alloc(0)));
      expect(mine.responseSerialize({})).toEqual(theirs?.responseSerialize({}));
    }
  });
});

it("grpcMethods throws for a method that is not in proto/", () => {
  expect(() => grpcMethods("AdminService", ["Nothing"])).toThrow("there is no method onceward.v1.AdminService/Nothing");
});
