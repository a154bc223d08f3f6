/** The frame around every page: navigation, namespace, search, and the switches. */
import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { call, token } from "./lib/api.ts";
import { formatCompact, formatCount } from "./lib/format.ts";
import { paused, refreshAll, useQuery } from "./lib/query.ts";
import { href, hrefWith, navigate, type Params, route } from "./lib/route.ts";
import { heldIn, type Session, summaryOf, unfinishedIn, useSession } from "./lib/session.ts";
import { useStore } from "./lib/store.ts";
import { isDark, toggleTheme } from "./lib/theme.ts";
import { AuditPage } from "./pages/audit.tsx";
import { CausesPage } from "./pages/causes.tsx";
import { EventPage } from "./pages/event.tsx";
import { FindPage } from "./pages/find.tsx";
import { FinishedPage } from "./pages/finished.tsx";
import { HealthPage } from "./pages/health.tsx";
import { InboxPage } from "./pages/inbox.tsx";
import { DeliveredPage, StalePage } from "./pages/kept.tsx";
import { LeasesPage } from "./pages/leases.tsx";
import { OverviewPage } from "./pages/overview.tsx";
import { QueuePage } from "./pages/queue.tsx";
import { RecordPage } from "./pages/record.tsx";
import { RecordsPage } from "./pages/records.tsx";
import { RetriesPage } from "./pages/retries.tsx";
import { StreamsPage } from "./pages/streams.tsx";
import { ActionHost } from "./ui/action.tsx";
import { Badge } from "./ui/badge.tsx";
import { Field, Form } from "./ui/form.tsx";
import { Icon, type IconName } from "./ui/icon.tsx";
import { Empty, Failure, Loaded, Page } from "./ui/layout.tsx";
import { Text } from "./ui/text.tsx";

type View = (props: { readonly params: Params }) => VNode;

/** Each page, and the section of the navigation that it belongs to. */
const PAGES = new Map<string, readonly [view: View, section: string]>([
  ["", [OverviewPage, ""]],
  ["records", [RecordsPage, "records"]],
  ["causes", [CausesPage, "records"]],
  ["finished", [FinishedPage, "records"]],
  ["find", [FindPage, "records"]],
  ["record", [RecordPage, "records"]],
  ["reconcile", [lazy(async () => (await import("./pages/reconcile/page.tsx")).ReconcilePage), "records"]],
  ["verify", [lazy(async () => (await import("./pages/reconcile/verify.tsx")).VerifyPage), "records"]],
  ["inbox", [InboxPage, "inbox"]],
  ["queue", [QueuePage, "inbox"]],
  ["delivered", [DeliveredPage, "inbox"]],
  ["stale", [StalePage, "inbox"]],
  ["event", [EventPage, "inbox"]],
  ["streams", [StreamsPage, "streams"]],
  ["leases", [LeasesPage, "leases"]],
  ["retries", [RetriesPage, "retries"]],
  ["audit", [AuditPage, "audit"]],
  ["health", [HealthPage, "health"]],
]);

/** A page whose code loads when it is first opened. */
function lazy(load: () => Promise<View>): View {
  return ({ params }) => {
    const query = useQuery("page", load, "once");
    return <Loaded query={query}>{(Shown) => <Shown params={params} />}</Loaded>;
  };
}

function sectionsOf(
  session: Session,
  anomalies: number,
): readonly (readonly [page: string, label: string, icon: IconName, count?: number])[] {
  const summary = summaryOf(session);
  const { warnings, gapWindows } = session.info;
  return [
    ["", "Overview", "overview"],
    ["records", "Records", "records", heldIn(summary) + unfinishedIn(summary, "DEAD_LETTERED").count],
    ["inbox", "Inbox", "inbox"],
    ["streams", "Streams", "streams", summary?.blockedStreams ?? 0],
    ["leases", "Leases", "lock"],
    ["retries", "Retries", "retry", anomalies],
    ["audit", "Audit", "audit"],
    ["health", "Health", "health", warnings.length + gapWindows.length],
  ];
}

export function Logo(): VNode {
  return (
    <span class="logo">
      <img src="assets/icon.svg" alt="" width={26} height={26} /> onceward
    </span>
  );
}

export function Shell({ error }: { readonly error: Error | undefined }): VNode {
  const session = useSession();
  const { page, params } = useStore(route);
  const [View, section] = PAGES.get(page) ?? [NotFound, undefined];
  const stats = useQuery("retries", ({ signal }) => call("AdminService/GetRetryStats", {}, { signal }), "scan").data;
  const anomalies = stats?.anomalies.filter((one) => one.active && one.namespace === session.namespace).length ?? 0;
  const main = useRef<HTMLElement>(null);
  const shown = useRef(page);
  useLayoutEffect(() => {
    if (shown.current === page) return;
    shown.current = page;
    scrollTo(0, 0);
    main.current?.focus({ preventScroll: true });
  }, [page]);
  return (
    <div class="shell">
      <header class="sidebar">
        <button type="button" class="button skip" onClick={() => main.current?.focus()}>
          Skip to content
        </button>
        <Logo />
        <nav aria-label="Sections">
          {sectionsOf(session, anomalies).map(([name, label, icon, count = 0]) => (
            <a key={name} href={href(name)} aria-current={name === section ? "page" : undefined}>
              <Icon name={icon} />
              {label}
              {count > 0 && (
                <span class="count" title="Needs attention">
                  {count < 10_000 ? formatCount(count) : formatCompact(count)}
                </span>
              )}
            </a>
          ))}
        </nav>
        <Identity />
      </header>
      <Toolbar section={section ?? ""} />
      <main ref={main} tabIndex={-1}>
        {error && <Failure error={error} stale />}
        <View key={session.namespace} params={params} />
      </main>
      <ActionHost />
    </div>
  );
}

function Identity(): VNode {
  const { info, settings } = useSession();
  return (
    <div class="identity">
      {settings.readOnly && (
        <Badge tone="plain" icon="lock">
          Read-only
        </Badge>
      )}
      {info.caller && (
        <span>
          <Text of={info.caller.name} /> ({info.caller.role})
        </span>
      )}
      {token.get() !== "" && (
        <button type="button" class="link" onClick={() => token.set("")}>
          Sign out
        </button>
      )}
      <span class="version">Version {info.version}</span>
    </div>
  );
}

/** The pages whose parameters are a search, and not the name of something in one namespace. */
const SEARCHES = ["find", "records", "causes", "finished", "audit"];

function inNamespace(ns: string, section: string): string {
  const { page } = route.get();
  return SEARCHES.includes(page) ? hrefWith({ ns, group: undefined, run: undefined }) : href(section, { ns });
}

function Toolbar({ section }: { readonly section: string }): VNode {
  const { namespace, namespaces } = useSession();
  const [isPaused, dark] = [useStore(paused), useStore(isDark)];
  const options = namespaces.map((one) => [one.namespace, one.namespace] as const);
  const toggleLive = () => {
    paused.set(!isPaused);
    if (isPaused) refreshAll();
  };
  const themeLabel = `Switch to the ${dark ? "light" : "dark"} theme`;
  return (
    <section class="toolbar" aria-label="Toolbar">
      <Field
        input={{ name: "ns", label: "Namespace", options }}
        value={namespace}
        onChange={(ns) => navigate(inNamespace(ns, section))}
      />
      <Search />
      <button
        type="button"
        class="button quiet live"
        onClick={toggleLive}
        title={isPaused ? "Resume live updates" : "Pause live updates"}
      >
        <span class={`dot ${isPaused ? "plain" : "good"}`} /> {isPaused ? "Paused" : "Live"}{" "}
        <Icon name={isPaused ? "play" : "pause"} />
      </button>
      <button type="button" class="button quiet" onClick={toggleTheme} aria-label={themeLabel} title={themeLabel}>
        <Icon name="theme" />
      </button>
    </section>
  );
}

function Search(): VNode {
  const input = useRef<HTMLInputElement>(null);
  const [key, setKey] = useState("");
  useEffect(() => {
    const focusOnSlash = (event: KeyboardEvent) => {
      if (event.key !== "/" || (event.target as Element).closest("input, textarea, select, dialog")) return;
      event.preventDefault();
      input.current?.focus();
    };
    addEventListener("keydown", focusOnSlash);
    return () => removeEventListener("keydown", focusOnSlash);
  }, []);
  const submit = () => {
    navigate(href("find", { key }));
    setKey("");
  };
  return (
    <Form class="search" onSubmit={submit}>
      <Icon name="search" />
      <input
        ref={input}
        type="search"
        aria-label="Find a key"
        placeholder="Find a key or event id"
        value={key}
        onInput={({ currentTarget }) => setKey(currentTarget.value)}
      />
      <kbd>/</kbd>
    </Form>
  );
}

function NotFound(): VNode {
  return (
    <Page title="Page not found">
      <Empty icon="search" title="The console has no such page">
        Check the URL, or go to the <a href={href("")}>overview</a>.
      </Empty>
    </Page>
  );
}
