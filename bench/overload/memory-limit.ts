/** Simulates a container's memory limit, because a real one needs a container runtime. Nothing enforces it. */
import { HEAP_SHARE, heapFlags } from "../../src/injector/resources.ts";
import { anonymousMb } from "../process/memory.ts";

const SAMPLE_MS = 50;

/** Node's flags as the charts set them, and a module that makes the sidecar see the limit. */
export function limitFlags(limitMiB: number): string[] {
  const module = `data:text/javascript,process.constrainedMemory=()=>${limitMiB * 2 ** 20}`;
  return [...heapFlags(Math.floor(HEAP_SHARE * limitMiB)).split(" "), `--import=${module}`];
}

/** Returns the highest anonymous memory so far, MB. The kernel keeps no such peak, so it is sampled. */
export function watchAnonymousMb(pid: number, cleanup: AsyncDisposableStack): () => number {
  let peak = 0;
  const sample = () => (peak = Math.max(peak, anonymousMb(pid)));
  cleanup.adopt(setInterval(sample, SAMPLE_MS), clearInterval);
  return sample;
}
