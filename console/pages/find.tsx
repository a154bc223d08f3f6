/** Answers "did it run?" for a key that a customer gives. */
import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { SEARCH_STOPPED } from "../../src/reconcile/advice.ts";
import { call, type Messages } from "../lib/api.ts";
import { counted } from "../lib/format.ts";
import { useQuery } from "../lib/query.ts";
import { relatedSearch } from "../lib/related.ts";
import { href, navigate, type Params } from "../lib/route.ts";
import { Fields, Form, type Input, type Values } from "../ui/form.tsx";
import { Card, Empty, Facts, Loaded, Notice } from "../ui/layout.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { Text, Time } from "../ui/text.tsx";
import { RECORD_COLUMNS, RecordsFrame } from "./records.tsx";

const INPUTS: readonly Input[] = [
  { name: "key", label: "Key or event id", required: true },
  { name: "operation", label: "Operation (optional)", placeholder: "All known operations" },
  { name: "stream", label: "Stream (optional)", placeholder: "Needed for a finished, ordered record" },
];

/** A scope can be a credential, so these never go into the URL. */
const HTTP_INPUTS: readonly Input[] = [
  {
    name: "scope",
    label: "Scope",
    type: "password",
    hint:
      "What identified the client, such as its user id or its whole Authorization header. " +
      "It is not put into the URL.",
  },
  {
    name: "parts",
    label: "Further scope parts",
    type: "textarea",
    placeholder: "header:x-tenant=acme",
    hint: "One NAME=VALUE per line, if ONCEWARD_HTTP_SCOPE has several parts.",
  },
  { name: "path", label: "Request path", hint: "Only for a route with the preset acp." },
];

async function find(
  { ns = "", key = "", operation, stream }: Params,
  { scope, parts = "", path }: Values,
  signal: AbortSignal,
) {
  const pairs = Array.from(parts.matchAll(/^\s*([^=\n]+?)\s*=(.*)$/gm), ([, name = "", value = ""]) => [
    name,
    value.trim(),
  ]);
  const request = {
    namespace: ns,
    operation: operation || undefined,
    stream,
    scope,
    scopeParts: Object.fromEntries(pairs),
    path,
  };
  const related = relatedSearch(signal);
  const search = async (key: string) => {
    const found = await call("AdminService/FindRecords", { ...request, key }, { signal });
    return {
      ...found,
      ...(await related.innerOf(found.records, { namespace: ns, key, operation: request.operation })),
    };
  };
  const exact = await search(key);
  // A key that was copied from an email often has spaces around it.
  const trimmed = key.replace(/^[\s\p{DI}]+|[\s\p{DI}]+$/gu, "");
  if (exact.records.length + exact.events.length + exact.inner.length > 0 || trimmed === key || trimmed === "")
    return exact;
  return search(trimmed);
}

export function FindPage({ params }: { readonly params: Params }): VNode {
  const { key = "", operation = "", stream = "" } = params;
  const [values, setValues] = useState<Values>({ key, operation, stream });
  const [http, setHttp] = useState<Values>({});
  const [appliedHttp, setAppliedHttp] = useState(http);
  useLayoutEffect(() => setValues({ key, operation, stream }), [key, operation, stream]);
  const query = useQuery(
    [params, appliedHttp],
    async ({ signal }) => key !== "" && find(params, appliedHttp, signal),
    "scan",
  );
  const submit = () => {
    setAppliedHttp(http);
    navigate(href("find", values));
  };
  return (
    <RecordsFrame>
      <Card>
        <Form class="stack padded" onSubmit={submit}>
          <div class="fields">
            <Fields inputs={INPUTS} values={values} onChange={setValues} />
          </div>
          <details>
            <summary>The key is an HTTP Idempotency-Key</summary>
            <div class="fields">
              <Fields inputs={HTTP_INPUTS} values={http} onChange={setHttp} />
            </div>
          </details>
          <div class="buttons">
            <button type="submit" class="button primary">
              Find
            </button>
          </div>
        </Form>
      </Card>
      <Loaded query={query}>{(found) => found && <Found response={found} />}</Loaded>
    </RecordsFrame>
  );
}

const EVENT_COLUMNS: readonly Column<Messages["FoundEvent"]>[] = [
  [
    "Key",
    "main",
    ({ source, eventId, key }) => (
      <a href={href("event", { source, id: eventId })}>
        <Text of={key} code short />
      </a>
    ),
  ],
  ["Source", "wide", ({ source }) => <Text of={source} code short />],
  ["Stream", "wide", ({ stream }) => <Text of={stream} code short />],
  [
    "Deliveries",
    "fit",
    ({ openDeliveries: open, sequence }) => {
      if (open > 0) return `${open} unfinished`;
      return sequence === undefined ? "All finished" : "Finished or stale";
    },
  ],
  ["Accepted", "fit", ({ acceptedAt }) => <Time at={acceptedAt} ago />],
];

function Found({ response }: { readonly response: Awaited<ReturnType<typeof find>> }): VNode {
  const { records, events, searchIncomplete, inner, isIncomplete } = response;
  return (
    <>
      {searchIncomplete && (
        <Notice tone="warn">
          Not all records and events were searched, so there may be more. Enter the scope or stream.
        </Notice>
      )}
      {records.length > 0 && (
        <Card title={`Found ${counted(records.length, "record")}`}>
          <Table label="Found records" rows={records} columns={RECORD_COLUMNS} id={({ address }) => address} />
        </Card>
      )}
      {isIncomplete && <Notice tone="warn">{SEARCH_STOPPED}</Notice>}
      {inner.length > 0 && (
        <Card title={`Found ${counted(inner.length, "unfinished inner call")}`}>
          <Table label="Inner calls" rows={inner} columns={RECORD_COLUMNS} id={({ address }) => address} />
        </Card>
      )}
      {events.length > 0 && (
        <Card title={`Found ${counted(events.length, "event")} in the inbox`}>
          <Table label="Found events" rows={events} columns={EVENT_COLUMNS} id={({ eventId }) => eventId} />
        </Card>
      )}
      {records.length + events.length === 0 && <NothingFound response={response} />}
    </>
  );
}

function NothingFound({ response }: { readonly response: Messages["FindRecordsResponse"] }): VNode {
  const { operationsTried, streamsTried, operationsIncomplete } = response;
  const list = (names: readonly string[]) => (
    <div class="buttons">
      {names.map((name) => (
        <span key={name} class="tag">
          {name === "" ? "(none)" : <Text of={name} code />}
        </span>
      ))}
    </div>
  );
  return (
    <Card>
      <Empty icon="search" title="No record found">
        This does not prove that the effect did not run. Its record may have expired, or be in another namespace. Once
        finished, a record in a stream is found only with the stream, and an HTTP request only with its scope.
        {operationsIncomplete && " This namespace has more operations than are remembered, so enter the operation."}
      </Empty>
      <Facts
        of={[
          [
            "Operations tried",
            operationsTried.length === 0 ? "None is known yet. Enter the operation." : list(operationsTried),
          ],
          ["Streams tried", list(streamsTried)],
        ]}
      />
    </Card>
  );
}
