/** Runs the containers of a rendered pod as local processes, with their arguments, environment and mounted files. */

import { mkdirSync, mkdtempSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { MAIN } from "../../../support/program.ts";
import { type RunningSidecar, spawnSidecar, startProcess } from "../../../support/sidecar.ts";
import type { Manifest } from "./helm.ts";

/** The keys of Secrets and ConfigMaps, by the object's name. */
export type Objects = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** Returns a volume's files. Like the kubelet, it fails if an object or a key is missing. */
function filesOf(volume: Manifest, objects: Objects): [string, string][] {
  const sources: Manifest[] = volume.projected?.sources ?? [volume];
  return sources.flatMap(({ secret, configMap }): [string, string][] => {
    const source = secret ?? configMap;
    if (source === undefined) return [];
    const name = source.secretName ?? source.name;
    const data = objects[name];
    if (data === undefined) throw new Error(`${name} does not exist`);
    const items: Manifest[] = source.items ?? Object.keys(data).map((key) => ({ key, path: key }));
    return items.map(({ key, path }) => {
      const text = data[key];
      if (text === undefined) throw new Error(`${name} has no key ${key}`);
      return [path, text];
    });
  });
}

/** Replaces files as the kubelet does: each is a symlink through `..data`, which is swapped atomically. */
function writeAtomically(folder: string, files: readonly [string, string][], isNew: boolean): void {
  mkdirSync(folder, { recursive: true });
  const version = mkdtempSync(join(folder, "..version"));
  for (const [name, text] of files) writeFileSync(join(version, name), text);
  symlinkSync(basename(version), join(folder, "..data_tmp"));
  renameSync(join(folder, "..data_tmp"), join(folder, "..data"));
  if (isNew) for (const [name] of files) symlinkSync(join("..data", name), join(folder, name));
}

/** Replaces each `$(NAME)` whose variable exists. */
function expand(text: string, variables: Readonly<Record<string, string>>): string {
  return text.replace(/\$\((\w+)\)/g, (reference, name: string) => variables[name] ?? reference);
}

export class LocalPod {
  readonly #spec: Manifest;
  readonly #folder: string;
  readonly #objects: Objects;
  /** The local port that stands for the sidecar's gRPC port. */
  apiPort = "0";
  /** What the downward API reports. */
  metadata: Readonly<Record<string, string>> = { name: "pod", namespace: "default" };
  /** Local addresses that replace addresses in arguments and variables. */
  addresses: Readonly<Record<string, string>> = {};
  /** The entry point of each image that is not today's program. */
  programs: Readonly<Record<string, string>> = {};

  constructor(spec: Manifest, objects: Objects, parent: string) {
    this.#spec = spec;
    this.#objects = objects;
    this.#folder = mkdtempSync(join(parent, "pod-"));
    this.#mount(objects, true);
  }

  /** Updates the mounted files after Secrets or ConfigMaps have changed. */
  update(objects: Objects): void {
    this.#mount(objects, false);
  }

  container(name: string): Manifest {
    return this.#containers().find((one) => one.name === name);
  }

  /** Starts the sidecar, or another server, on loopback, on ports that the system picks. */
  async start(name = "onceward"): Promise<RunningSidecar> {
    const { args, image } = this.container(name);
    const sidecar = await startProcess(this.environment(name), [
      process.execPath,
      this.programs[image] ?? MAIN,
      ...args,
    ]);
    this.apiPort = sidecar.ready.listen.split(":").at(-1) ?? "";
    return sidecar;
  }

  /** Runs `onceward` in a container, by default with the container's own arguments. */
  async run(name: string, args: readonly string[] = this.container(name).args) {
    const variables = this.#variables(name);
    const local = args.map((word) => this.#localize(name, expand(word, variables)));
    const program = this.programs[this.container(name).image] ?? MAIN;
    const child = spawnSidecar(this.environment(name), [process.execPath, program, ...local]);
    const { code } = await child.exited;
    return { code, output: child.stdout() + child.stderr() };
  }

  #containers(): Manifest[] {
    return [...(this.#spec.initContainers ?? []), ...this.#spec.containers];
  }

  #mount(objects: Objects, isNew: boolean): void {
    for (const { name, volumeMounts = [] } of this.#containers()) {
      for (const mount of volumeMounts) {
        if (mount.subPath !== undefined) throw new Error(`${mount.name} uses subPath, which is never updated`);
        const volume = this.#spec.volumes.find((one: Manifest) => one.name === mount.name) ?? {};
        const folder = join(this.#folder, name, mount.mountPath);
        mkdirSync(dirname(folder), { recursive: true });
        // The paths in the injector's template belong to other pods.
        const local = (text: string) => (name === "injector" ? text : this.#paths(name, text));
        const files = filesOf(volume, objects).map(([path, text]): [string, string] => [path, local(text)]);
        writeAtomically(folder, files, isNew);
      }
    }
  }

  /** A container's variables as the kubelet resolves them. */
  #variables(name: string): Record<string, string> {
    const { env = [], envFrom = [] } = this.container(name);
    const sources = envFrom.map(
      ({ secretRef, configMapRef }: Manifest) => this.#objects[(secretRef ?? configMapRef).name],
    );
    const variables: Record<string, string> = Object.assign({}, ...sources);
    for (const { name: variable, value, valueFrom } of env) {
      const { fieldRef, secretKeyRef, configMapKeyRef } = valueFrom ?? {};
      const reference = secretKeyRef ?? configMapKeyRef;
      const found = fieldRef
        ? this.metadata[fieldRef.fieldPath.replace("metadata.", "")]
        : reference
          ? this.#objects[reference.name]?.[reference.key]
          : expand(value ?? "", variables);
      if (found !== undefined) variables[variable] = found;
      else if (!reference?.optional) throw new Error(`${variable}: ${JSON.stringify(valueFrom)} does not exist`);
    }
    return variables;
  }

  /** A container's variables, with local addresses and paths. */
  environment(name: string): Record<string, string> {
    return Object.fromEntries(
      Object.entries(this.#variables(name)).map(([variable, value]) => [
        variable,
        variable.endsWith("_LISTEN") ? "127.0.0.1:0" : this.#localize(name, value),
      ]),
    );
  }

  /** Each container has its own root directory. A Service's name becomes `localhost`. */
  #localize(name: string, text: string): string {
    const mapped = Object.entries(this.addresses).reduce((result, [from, to]) => result.replace(from, to), text);
    return this.#paths(name, mapped)
      .replace(/[\w.-]+\.svc:/, "localhost:")
      .replace(/:7600$/, `:${this.apiPort}`);
  }

  #paths(name: string, text: string): string {
    return text.replace(/\/(etc|var\/lib)\/onceward\//g, (path) => join(this.#folder, name, path));
  }
}
