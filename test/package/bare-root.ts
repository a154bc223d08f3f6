/** A read-only root with a shell and a few system programs, but without Node. */
import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { takeLibraries, takeProgram } from "../../scripts/support/stand-in.ts";

const PROGRAMS = ["base64", "cat", "grep", "readlink", "sleep", "wc"];
export const NOBODY = "65534:65534";

export const MAY_MOUNT = spawnSync("unshare", ["--mount", "mount", "-t", "tmpfs", "none", tmpdir()]).status === 0;

/** Only /data and /tmp are writable, and nothing in /tmp can be executed. The mounts end with the process. */
const ENTER = `
mount --bind "$0" "$0" && cd "$0"
mount --bind data data
mount -o remount,bind,ro "$0"
mount -t proc proc proc
mount --rbind /dev dev
mount -t tmpfs -o noexec,mode=1777 none tmp
unset NODE_EXTRA_CA_CERTS # it names a file outside the root
exec chroot --userspec=${NOBODY} . /bin/env --chdir=/data PATH=/usr/local/bin:/bin "$@"`;

/** @param node the root gets the libraries of this program, but not the program */
export function makeBareRoot(root: string, node: string, programs = PROGRAMS): void {
  takeLibraries(root, node);
  takeProgram(root, "/bin/sh", "/bin/sh");
  for (const name of ["env", ...programs]) takeProgram(root, `/usr/bin/${name}`, `/bin/${name}`);
  for (const name of ["data", "dev", "opt", "proc", "tmp", "usr/local/bin"])
    mkdirSync(join(root, name), { recursive: true });
  chmodSync(join(root, "data"), 0o777);
}

/** The command line that runs a command in the root, as {@link NOBODY} and in /data. It can start with variables. */
export function inRoot(root: string, ...command: readonly string[]): [string, ...string[]] {
  return ["unshare", "--mount", "sh", "-ec", ENTER, root, ...command];
}
