import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { answerReview } from "../../../src/injector/review.ts";
import { readTemplate } from "../../../src/injector/template.ts";
import { pod } from "./pods.ts";

const template = readTemplate(readFileSync(new URL("./sidecar.json", import.meta.url), "utf8"));

function answerTo(spec: object) {
  const request = {
    uid: "1",
    kind: { group: "", version: "v1", kind: "Pod" },
    operation: "CREATE",
    object: pod(spec),
  };
  const review = { apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview", request };
  return answerReview(JSON.stringify(review), template)?.answer.response;
}

it("warnings are as long as the API server passes them on, and cut between characters", () => {
  for (const name of ["🎉".repeat(100), `x${"🎉".repeat(100)}`, "\ud83c".repeat(100)]) {
    const [warning = ""] = answerTo({ containers: [{ name, ports: [{ containerPort: 7601 }] }] })?.warnings ?? [];
    expect(Buffer.byteLength(warning)).toBeGreaterThan(250);
    expect(Buffer.byteLength(warning)).toBeLessThanOrEqual(256);
    expect(warning.isWellFormed()).toBe(true);
  }
});
