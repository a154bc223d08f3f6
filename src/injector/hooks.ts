/** The sidecar's `preStop` hook. The injector adds it, because it depends on the pod. */
import type { Pod } from "./pod.ts";
import type { SidecarContainer, Variant } from "./template.ts";

/**
 * Sends SIGWINCH to the processes of its own container, which starts the sidecar's Leaving phase. PID 1 may be another
 * program, and with `hostPID` other pods are visible too. Processes without a handler ignore the signal. It never
 * fails. The same script is `onceward.v1.leave` in the library chart.
 */
const LEAVE =
  "try { for (const pid of fs.readdirSync('/proc')) try { " +
  "if (fs.readlinkSync('/proc/' + pid + '/ns/mnt') === fs.readlinkSync('/proc/self/ns/mnt') && " +
  "fs.readFileSync('/proc/' + pid + '/environ', 'utf8').includes('K8S_POD_NAME=' + process.env.K8S_POD_NAME)) " +
  "process.kill(Number(pid), 'SIGWINCH') } catch {} } catch {}";

/** How the library chart writes the pause of a non-native sidecar. */
const PAUSE = /^setTimeout\(\(\) => \{\}, (\d+)\)/;
/** The assumed duration of an application's hook that is not a `sleep`, seconds. */
const UNKNOWN_HOOK_SECONDS = 10;
/** The part of the pod's grace period that the sidecar needs after its pause, seconds. */
const FINISHING_SECONDS = 10;
/** The default of Kubernetes. */
const GRACE_SECONDS = 30;

/** Returns the sidecar's `lifecycle` field, or no field if the template's applies. */
export function hooksFor(
  { legacySidecar: { lifecycle } }: Variant,
  pod: Pod,
  { isNative, isGuard }: { readonly isNative: boolean; readonly isGuard: boolean },
): Pick<SidecarContainer, "lifecycle"> {
  const [node, , script = ""] = lifecycle?.preStop?.exec?.command ?? [];
  const pauseMs = PAUSE.exec(script)?.[1];
  if (node === undefined || pauseMs === undefined) return {};
  const preStop = (...steps: string[]) => ({ exec: { command: [node, "-e", steps.join("; ")] } });
  if (isNative) return isGuard ? { lifecycle: { preStop: preStop(LEAVE) } } : {};
  const pause = `setTimeout(() => {}, ${extendPause(Number(pauseMs), pod)})`;
  return { lifecycle: { ...lifecycle, preStop: isGuard ? preStop(pause, LEAVE) : preStop(pause) } };
}

/** The hooks of all containers start together, so a non-native sidecar must wait for the application's first. */
function extendPause(pauseMs: number, { spec }: Pod): number {
  const hooks = spec.containers.map(({ lifecycle }) =>
    lifecycle?.preStop ? (lifecycle.preStop.sleep?.seconds ?? UNKNOWN_HOOK_SECONDS) : 0,
  );
  const availableMs = ((spec.terminationGracePeriodSeconds ?? GRACE_SECONDS) - FINISHING_SECONDS) * 1000;
  return Math.max(pauseMs, Math.min(pauseMs + Math.max(...hooks) * 1000, availableMs));
}
