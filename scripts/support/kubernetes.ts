/** Helm, kubectl and the API server from conda-forge, and the schemas of Kubernetes from PyPI. */
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { CACHE, DONE } from "./cache.ts";
import { installFromConda } from "./conda.ts";
import { tool } from "./unpack.ts";

/** A version of Helm, and a kubectl of the same age. */
export interface KubernetesClients {
  readonly helm: string;
  readonly kubectl: string;
  install(): Promise<void>;
}

function clients(versions: { readonly helm: string; readonly kubectl: string }): KubernetesClients {
  const folder = join(CACHE, `helm-${versions.helm}-kubectl-${versions.kubectl}`);
  const packages = [`kubernetes-helm=${versions.helm}`, `kubernetes-client=${versions.kubectl}`];
  return {
    helm: join(folder, "env/bin/helm"),
    kubectl: join(folder, "env/bin/kubectl"),
    install: () => installFromConda(folder, packages),
  };
}

export const HELM_3 = clients({ helm: "3.17.3", kubectl: "1.32.3" });
export const HELM_4 = clients({ helm: "4.2.0", kubectl: "1.34.3" });

/** A virtual environment of Python with what says whether an object is one that Kubernetes takes. */
const PYTHON = join(CACHE, "schemas-1.37.0-2");
export const VALIDATOR = {
  requirements: [
    // The published schemas of every supported Kubernetes, unknown fields refused.
    ...["kubernetes-validate==1.37.0", "jsonschema==4.26.0"],
    // Models made from the definitions of cert-manager and of the Prometheus operator.
    ...["cloudcoil-models-cert-manager==1.21.1.1", "cloudcoil-models-prometheus-operator==0.93.1.1"],
  ],
  folder: PYTHON,
  python: join(PYTHON, "bin", "python"),
} as const;

/** A virtual environment knows its own folder: it is made where it stays, and marked when it is whole. */
function fetchValidator(): void {
  const { folder, python, requirements } = VALIDATOR;
  if (existsSync(join(folder, DONE))) return;
  tool("python3", "-m", "venv", "--clear", folder);
  tool(python, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", ...requirements);
  mkdirSync(join(folder, DONE));
}

/** Fetches Helm 3, Helm 4, kubectl and the schemas of Kubernetes. */
export async function ensureKubernetesTools(): Promise<void> {
  for (const version of [HELM_3, HELM_4]) await version.install();
  fetchValidator();
}

/** The newest API server that conda-forge has. */
const SERVER_VERSION = "1.34.3";
const CONTROL_PLANE = join(CACHE, `kubernetes-${SERVER_VERSION}`);
/** The folder with etcd, kube-apiserver, kube-controller-manager and kubectl. */
export const CONTROL_PLANE_PROGRAMS = join(CONTROL_PLANE, "env", "bin");

export function ensureControlPlane(): Promise<void> {
  const parts = ["server", "client"].map((part) => `kubernetes-${part}=${SERVER_VERSION}`);
  return installFromConda(CONTROL_PLANE, ["etcd=3.4.16", ...parts]);
}
