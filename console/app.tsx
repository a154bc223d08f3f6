/** Connects to the sidecar, asks for a token if it needs one, and then shows the page that the URL names. */
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { ApiError, call, fetchSettings, type Messages, secret, token } from "./lib/api.ts";
import { message } from "./lib/format.ts";
import { refreshAll, useQuery } from "./lib/query.ts";
import { route, setDefaultNamespace } from "./lib/route.ts";
import { heldIn, SessionContext, unfinishedIn } from "./lib/session.ts";
import { useStore } from "./lib/store.ts";
import { Logo, Shell } from "./shell.tsx";
import { Field, Form } from "./ui/form.tsx";
import { Failure, Loading, Notice } from "./ui/layout.tsx";

export function App(): VNode {
  const credentials = [useStore(token), useStore(secret)];
  const { params } = useStore(route);
  const settings = useQuery(credentials, ({ signal }) => fetchSettings(signal), "once");
  const info = useQuery(credentials, ({ signal }) => call("AdminService/GetServerInfo", {}, { signal }));
  // This one needs the store. If it fails, the Health page must still be there to say why.
  const listed = useQuery(credentials, ({ signal }) => call("AdminService/ListNamespaces", {}, { signal }));
  const namespaces = listed.data?.namespaces ?? [];
  const first = info.data && !listed.loading ? firstNamespace(namespaces, info.data) : undefined;
  useLayoutEffect(() => {
    if (!params.ns && first) setDefaultNamespace(first);
  }, [params, first]);

  const error = info.error ?? settings.error;
  const code = error instanceof ApiError ? error.code : undefined;
  if (code === "MISSING_SECRET") {
    return (
      <Gate title="Open the console's full URL">
        <p>
          This console needs the secret in the URL that <code>onceward console</code> printed. It changes with every
          start.
        </p>
      </Gate>
    );
  }
  if (error && code === "UNAUTHENTICATED" && settings.data && !settings.data.address) return <SignIn error={error} />;
  if (!settings.data || !info.data || !params.ns) {
    return error ? (
      <Gate title="Cannot connect">
        <Failure error={error} />
      </Gate>
    ) : (
      <Loading>Connecting…</Loading>
    );
  }
  const isOperator = (info.data.caller?.role ?? "operator") === "operator";
  const canAct = isOperator && !settings.data.readOnly;
  const session = {
    settings: settings.data,
    info: info.data,
    isCurrent: info.error === undefined,
    namespaces,
    isListed: listed.data !== undefined,
    namespace: params.ns,
    isOperator,
    canAct,
  };
  return (
    <SessionContext.Provider value={session}>
      <Shell error={error ?? listed.error} />
    </SessionContext.Provider>
  );
}

/** Without one in the URL, the console opens the namespace that most needs an operator. */
function firstNamespace(
  namespaces: readonly Messages["NamespaceSummary"][],
  { caller }: Messages["GetServerInfoResponse"],
): string {
  const urgency = (one: Messages["NamespaceSummary"]) =>
    heldIn(one) + unfinishedIn(one, "DEAD_LETTERED").count + one.blockedStreams;
  const [first] = namespaces.toSorted((a, b) => urgency(b) - urgency(a) || b.operations.length - a.operations.length);
  return first?.namespace ?? caller?.namespaces.find((name) => name !== "*") ?? "default";
}

function Gate({ title, children }: { readonly title: string; readonly children: ComponentChildren }): VNode {
  return (
    <main class="gate">
      <Logo />
      <div class="card stack">
        <h1>{title}</h1>
        {children}
      </div>
    </main>
  );
}

const TOKEN = { name: "token", label: "Access token", type: "password", required: true, placeholder: "ow_…" } as const;

function SignIn({ error }: { readonly error: Error }): VNode {
  const [typed, setTyped] = useState("");
  // A header cannot carry the invisible characters that get copied along with a token.
  const submit = () => {
    token.set(typed.replace(/^\s*Bearer\s/i, "").replace(/[^!-~]/g, ""));
    refreshAll();
  };
  return (
    <Gate title="Sign in">
      <Form class="stack" onSubmit={submit}>
        <p class="muted">
          This sidecar has access control. Your token stays in this tab's memory, so a reload signs you out. An
          administrator can create one with <code>onceward token</code>.
        </p>
        {!isSecureContext && (
          <Notice tone="warn">
            This connection is not encrypted, so others on the network could read the token. Use HTTPS, or{" "}
            <code>onceward console</code>.
          </Notice>
        )}
        <Field input={TOKEN} value={typed} onChange={setTyped} />
        {token.get() !== "" && (
          <div role="alert">
            <Notice tone="bad">{message(error.message)}</Notice>
          </div>
        )}
        <button type="submit" class="button primary">
          Sign in
        </button>
      </Form>
    </Gate>
  );
}
