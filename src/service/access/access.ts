import { type Clock, utcText } from "../../base/clock.ts";
import { OncewardError } from "../../base/errors.ts";
import { DEFAULT_NAMESPACE } from "../../base/limits.ts";
import { isExposed } from "../../base/listen-host.ts";
import type { Role } from "../../config/access/grant.ts";
import { isNamespace, type Settings } from "../../config/settings.ts";
import { variableName } from "../../config/variables.ts";
import type { Warning } from "../../store/port.ts";
import type { RejectionReason } from "../../telemetry/access.ts";
import type { Logger } from "../../telemetry/logger.ts";
import { type ThrottledWarn, throttledWarnings } from "../../telemetry/throttled-warnings.ts";
import { authenticate, type Credential } from "./authenticate.ts";
import type { AccessFiles } from "./files.ts";
import { ANYONE, hasRole, type Identity, isGranted } from "./identity.ts";

interface Deps {
  readonly settings: Settings;
  readonly files: AccessFiles | undefined;
  readonly logger: Logger;
  readonly clock: Clock;
}

/** Decides who may call what, for every protocol, and counts and logs the rejections. */
export class Access {
  /** False if every caller has all rights. */
  readonly isEnforced: boolean;
  readonly files: AccessFiles | undefined;
  /**
   * The names of the environment variables, such as ONCEWARD_LISTEN, whose listeners other hosts can use without a
   * credential.
   */
  readonly openListeners: readonly string[];
  readonly #clock: Clock;
  readonly #warn: ThrottledWarn;
  readonly #rejections = new Map<RejectionReason, number>();
  /**
   * The warning from the last reload of the settings file, or undefined if that reload succeeded. The map is empty
   * unless the settings file is watched.
   */
  readonly #settingsFailure = new Map<"config", Warning | undefined>();
  #restartNeeded: readonly Warning[] = [];

  constructor({ settings, files, logger, clock }: Deps) {
    this.files = files;
    this.#clock = clock;
    this.#warn = throttledWarnings(logger);
    this.isEnforced = files?.callers !== undefined || files?.clientCas !== undefined;
    const listeners = this.isEnforced ? [] : (["listen", "web_listen"] as const);
    this.openListeners = listeners.filter((name) => isExposed(settings[name])).map(variableName);
  }

  /** Never throws: a bad credential gives an identity that every check rejects. */
  identify(credential: Credential): Identity {
    if (!this.isEnforced) return ANYONE;
    return authenticate(credential, this.files?.callers, this.files?.clientCas !== undefined);
  }

  /** The UNAUTHENTICATED error for a bad credential, counted as a rejection; undefined for a valid one. */
  rejectionOf({ rejection }: Identity): OncewardError | undefined {
    if (rejection === undefined) return undefined;
    this.noteRejection(rejection.reason, rejection.message);
    return new OncewardError("UNAUTHENTICATED", rejection.message);
  }

  /**
   * @param namespace as the request gives it; undefined checks only the role
   * @throws {OncewardError} UNAUTHENTICATED or PERMISSION_DENIED
   */
  authorize(identity: Identity, role: Role, namespace: string | undefined): void {
    if (identity.rejection !== undefined) throw this.rejectionOf(identity);
    const name = namespace === "" ? DEFAULT_NAMESPACE : namespace;
    const isRoleGranted = hasRole(identity, role);
    if (isRoleGranted && (name === undefined || isGranted(identity, name))) return;
    const where = name === undefined ? "" : ` in ${isNamespace(name) ? `namespace ${name}` : "an invalid namespace"}`;
    const message = isRoleGranted
      ? `${identity.name} (role ${identity.role}) has no access${where}: check its namespaces in the access file`
      : `${identity.name} has the role ${identity.role}, but this call${where} needs ${role}`;
    this.noteRejection(isRoleGranted ? "namespace" : "role", message);
    throw new OncewardError("PERMISSION_DENIED", message);
  }

  /** Counts a rejection, and logs at most one a minute for each reason. */
  noteRejection(reason: RejectionReason, message: string): void {
    const total = this.rejections(reason) + 1;
    this.#rejections.set(reason, total);
    this.#warn(reason, { rejection: reason, total }, `rejected a caller: ${message}`);
  }

  rejections(reason: RejectionReason): number {
    return this.#rejections.get(reason) ?? 0;
  }

  /** Each watched file, with a warning if its last reload failed. */
  get reloadFailures(): readonly (readonly [file: string, warning: Warning | undefined])[] {
    return [...(this.files?.failures ?? []), ...this.#settingsFailure];
  }

  /** @param problem why the settings file was rejected; undefined if it was loaded */
  noteSettingsFile(problem: string | undefined): void {
    const since = this.#settingsFailure.get("config")?.since ?? this.#clock.now();
    const warning =
      problem === undefined ? undefined : { code: "RELOAD_FAILED", message: invalidFile("config", problem), since };
    this.#settingsFailure.set("config", warning);
  }

  /**
   * Sets the warning that a change in the settings file needs a restart. `message` tells the operator what to do before
   * restarting. Undefined clears the warning.
   */
  noteRestartNeeded(message: string | undefined): void {
    const since = this.#restartNeeded[0]?.since ?? this.#clock.now();
    this.#restartNeeded = message === undefined ? [] : [{ code: "RESTART_NEEDED", message, since }];
  }

  /**
   * Returns the current warnings. The error of an invalid access file or settings file can name any namespace, so only
   * an operator of all namespaces sees its text. Other readers are referred to the log.
   */
  warnings(reader: Identity = ANYONE): readonly Warning[] {
    const seesAll = hasRole(reader, "operator") && reader.namespaces === "*";
    const failures = this.reloadFailures.flatMap(([file, warning]) => {
      if (warning === undefined) return [];
      const isHidden = (file === "access" || file === "config") && !seesAll;
      return isHidden ? { ...warning, message: invalidFile(file, "see the sidecar's log") } : warning;
    });
    const expired = [...(this.files?.expiries() ?? [])]
      .filter(([, at]) => at <= this.#clock.now())
      .map(([file, since]) => {
        const message = `${variableName(file)} expired at ${utcText(since / 1000)} UTC: replace the file`;
        return { code: "CERTIFICATE_EXPIRED", message, since };
      });
    return [...failures, ...this.#restartNeeded, ...expired];
  }
}

function invalidFile(file: "access" | "config", problem: string): string {
  return `${variableName(file)} is invalid: ${problem.replaceAll("\n", "; ")}; the last valid version stays in use`;
}
