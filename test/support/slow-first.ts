import { BaseSequencer, type TestSpecification } from "vitest/node";

/** These folders have short files that run for minutes. */
const SLOW =
  /\/test\/(checkout|clients\/(go|java|python)|docs\/recipes|drill|kubernetes\/(admission|image)|package|queues)\//;

/** In a fresh clone, Vitest starts the shortest files last. A slow one would then leave the other workers idle. */
export class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const slow = sorted.filter(({ moduleId }) => SLOW.test(moduleId));
    const others = sorted.filter(({ moduleId }) => !SLOW.test(moduleId));
    // Alternating keeps the compilers of several slow files from competing for the cores.
    const mixed = slow.flatMap((file) => [file, ...others.splice(0, 4)]);
    return [...mixed, ...others];
  }
}
