/** The building blocks of a page. */
import type { ComponentChildren, VNode } from "preact";
import { useEffect } from "preact/hooks";
import { ApiError } from "../lib/api.ts";
import { message } from "../lib/format.ts";
import { type Query, refreshAll } from "../lib/query.ts";
import { TONE_ICONS, type Tone } from "./badge.tsx";
import { Icon, type IconName } from "./icon.tsx";
import { Text } from "./text.tsx";

interface Parent {
  readonly children?: ComponentChildren;
}

interface PageProps extends Parent {
  readonly title: string;
  /** Replaces the title in the heading. */
  readonly heading?: ComponentChildren;
  readonly about?: ComponentChildren;
  readonly parent?: readonly [label: string, url: string];
  readonly actions?: ComponentChildren;
}

export function Page({ title, heading = title, about, parent, actions, children }: PageProps): VNode {
  useEffect(() => {
    document.title = `${title} · onceward`;
  }, [title]);
  return (
    <>
      <div class="page-head">
        <div class="page-title">
          {parent && (
            <p class="crumbs">
              <a href={parent[1]}>{parent[0]}</a> <Icon name="next" /> {title}
            </p>
          )}
          <h1>{heading}</h1>
          {about && <p class="muted">{about}</p>}
        </div>
        {actions && <div class="buttons">{actions}</div>}
      </div>
      {children}
    </>
  );
}

interface CardProps extends Parent {
  readonly title?: string;
  readonly about?: ComponentChildren;
  readonly actions?: ComponentChildren;
}

export function Card({ title, about, actions, children }: CardProps): VNode {
  return (
    <section class="card">
      {title && (
        <div class="card-head">
          <div>
            <h2>{title}</h2>
            {about && <p class="muted">{about}</p>}
          </div>
          {actions && <div class="buttons">{actions}</div>}
        </div>
      )}
      {children}
    </section>
  );
}

export function Empty({
  icon = "ok",
  title,
  children,
}: Parent & { readonly icon?: IconName; readonly title: string }): VNode {
  return (
    <div class="empty">
      <Icon name={icon} />
      <strong>{title}</strong>
      <p class="muted">{children}</p>
    </div>
  );
}

export function Notice({ tone, children }: Parent & { readonly tone: Tone }): VNode {
  return (
    <div class={`notice ${tone}`}>
      <Icon name={TONE_ICONS[tone]} />
      <div>{children}</div>
    </div>
  );
}

const NEXT_STEPS: Readonly<Record<string, string>> = {
  PERMISSION_DENIED: "Use a credential with that access, or select another namespace.",
  UNIMPLEMENTED: "Upgrade the sidecar to use this page.",
  INVALID_ARGUMENT: "Check the filters and the URL.",
};

export function Failure({ error, stale = false }: { readonly error: Error; readonly stale?: boolean }): VNode {
  return (
    <div class="failure" role="alert">
      <Notice tone="bad">
        <Text of={message(error.message)} /> {error instanceof ApiError && NEXT_STEPS[error.code]}{" "}
        {stale && "The data on this page may be out of date. "}
        <button type="button" class="link" onClick={refreshAll}>
          Try again
        </button>
      </Notice>
    </div>
  );
}

/** Shows a query's data, with its error or a placeholder as needed. */
export function Loaded<T>({
  query,
  children,
}: {
  readonly query: Query<T>;
  readonly children: (data: T) => ComponentChildren;
}): VNode {
  return (
    <>
      {query.error && <Failure error={query.error} stale={query.data !== undefined} />}
      {query.data !== undefined ? children(query.data) : query.loading && <Loading>Loading…</Loading>}
    </>
  );
}

export function Loading({ children }: Parent): VNode {
  return (
    <p class="loading" role="status">
      {children}
    </p>
  );
}

export type Fact = readonly [name: string, value: ComponentChildren] | false | undefined;

export function Facts({ of }: { readonly of: readonly Fact[] }): VNode {
  return (
    <dl class="facts">
      {of.map(
        (fact) =>
          fact && (
            <div key={fact[0]}>
              <dt>
                <Text of={fact[0]} />
              </dt>
              <dd>{fact[1]}</dd>
            </div>
          ),
      )}
    </dl>
  );
}

interface TileProps {
  readonly label: string;
  readonly value: string;
  readonly note: string;
  readonly tone?: Tone;
  readonly icon?: IconName;
  readonly url?: string;
}

/** One figure. With a URL it leads to what is counted. */
export function Tile({ label, value, note, tone = "plain", icon, url }: TileProps): VNode {
  const content = (
    <>
      <span class="tile-label">
        {icon && <Icon name={icon} />}
        {label}
      </span>
      <strong>{value}</strong>
      <span class="muted">{note}</span>
    </>
  );
  return url === undefined ? (
    <div class={`card tile ${tone}`}>{content}</div>
  ) : (
    <a class={`card tile ${tone}`} href={url}>
      {content}
    </a>
  );
}

export type Tab = readonly [label: string, url: string, isCurrent: boolean];

export function Tabs({ label, of }: { readonly label: string; readonly of: readonly Tab[] }): VNode {
  return (
    <nav class="tabs" aria-label={label}>
      {of.map(([name, url, isCurrent]) => (
        <a key={name} href={url} aria-current={isCurrent ? "page" : undefined}>
          {name}
        </a>
      ))}
    </nav>
  );
}
