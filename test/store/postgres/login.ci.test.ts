import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { TLSSocket } from "node:tls";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { StoreOpenError } from "../../../src/store/port.ts";
import { grantsFor } from "../../../src/store/postgres/grants.ts";
import { schemaScript } from "../../../src/store/postgres/schema.ts";
import { onceward } from "../../cli/process.ts";
import { authority } from "../../support/certificates.ts";
import { reservePort } from "../../support/ports.ts";
import { openPostgresAt } from "../../support/postgres-harness.ts";
import { PASSWORD, PostgresServer, ROLE, startPooler } from "../../support/postgres-server.ts";
import { killAll, startProcess } from "../../support/sidecar.ts";
import { ACCEPTS_LAG, begin, effect, owned, POLL, server, serving, statementsIn, storeAt } from "./lab.ts";

let db: PostgresServer;
beforeAll(async () => {
  db = await PostgresServer.start({ settings: ["fsync = off"] });
});
afterAll(async () => {
  await killAll();
  await db.remove();
});

/** The reason for which the store does not serve. A call fails with the same, and never fails open. */
async function reasonAt(url: string): Promise<string> {
  const store = await storeAt(url);
  const { reason, serving, isUnsupported } = store.status();
  if (serving) return "";
  await expect(begin(store, "k")).rejects.toMatchObject({ message: reason, neverFailOpen: isUnsupported });
  expect(JSON.stringify(store.status())).not.toMatch(/s3cret|wrong-pw/);
  await store.close();
  return reason;
}

describe("a first start", () => {
  it("works for eight sidecars at once on an empty database", async () => {
    const url = db.url(await db.newDatabase());
    const stores = await Promise.all(Array.from({ length: 8 }, () => storeAt(url)));
    expect(stores.map((store) => store.status())).toMatchObject(Array(8).fill({ reason: "", gaps: [] }));
    const outcomes = await Promise.all(stores.map((store, n) => begin(store, "k", `attempt-${n}`)));
    expect(outcomes.filter(({ kind }) => kind === "started")).toHaveLength(1);
  });

  it("needs only the privileges that `onceward schema` grants, and names a missing one", async () => {
    await db.sql("CREATE DATABASE shop");
    const store = await storeAt(db.url("shop"));
    expect(store.status()).toMatchObject({
      isUnsupported: true,
      reason: expect.stringContaining(`"onceward schema --role ${ROLE}"`),
    });
    await db.sql((await onceward(["schema", "--role", ROLE])).stdout, "shop");
    await serving(store);
    await effect(store, "k");
    await db.sql(`REVOKE DELETE ON onceward.entries FROM ${ROLE}`, "shop");
    expect(await reasonAt(db.url("shop"))).toMatch(/lacks DELETE on onceward.entries: .* run GRANT/);
    await db.sql(`GRANT DELETE ON onceward.entries TO ${ROLE}; DROP FUNCTION onceward.swap`, "shop");
    await expect.poll(() => store.status().reason, POLL).toMatch(/onceward.swap.*the schema onceward is incomplete/);
  });

  it.each([
    ["no grant in the schema", ""],
    ["no grant on the tables", `GRANT USAGE ON SCHEMA onceward TO ${ROLE}`],
    ["no right to connect", `${grantsFor(ROLE).join(";")}; REVOKE CONNECT ON DATABASE :name FROM PUBLIC`],
    [
      "no right to call functions",
      `${grantsFor(ROLE)[0]}; ${grantsFor(ROLE)[1]}; REVOKE ALL ON FUNCTION onceward.fence FROM PUBLIC`,
    ],
  ])("prints the statements that help a role with %s", async (what, sql) => {
    const database = what.replaceAll(" ", "_");
    await db.sql(`CREATE DATABASE ${database}`);
    await db.sql(schemaScript(undefined) + sql.replace(":name", database), database);
    const store = await storeAt(db.url(database));
    expect(store.status()).toMatchObject({ serving: false, isUnsupported: true });
    await db.sql(statementsIn(store.status().reason), database);
    await serving(store);
    await effect(store, "k");
  });

  it("ignores an administrator's own tables and functions in the schema", async () => {
    const database = await db.newDatabase();
    await db.sql(
      `${schemaScript(ROLE)} CREATE TABLE onceward.records_copy AS TABLE onceward.records;
      CREATE FUNCTION onceward.report() RETURNS int RETURN 1; REVOKE ALL ON FUNCTION onceward.report FROM PUBLIC`,
      database,
    );
    expect(await reasonAt(db.url(database))).toBe("");
  });

  it("treats the empty tables of a schema dump as a new store, but not those of a running restore", async () => {
    const [source, database] = [await db.newDatabase(), await db.newDatabase()];
    await effect(await storeAt(db.url(source)), "k");
    const load = async (section: string) =>
      db.client("psql", "-f", db.file("dump", await db.client("pg_dump", `--section=${section}`, source)), database);
    await load("pre-data");
    expect(await reasonAt(db.url(database))).toMatch(/onceward.meta is empty/);
    await load("post-data");
    const store = await storeAt(db.url(database));
    await effect(store, "k");
    expect(store.status()).toMatchObject({ serving: true, gaps: [] });
    await db.sql("DELETE FROM onceward.meta", database);
    expect(await reasonAt(db.url(database))).toMatch(/onceward.meta is empty/);
  });

  it("rejects a newer schema, also while it runs", async () => {
    const database = await db.newDatabase();
    const store = await storeAt(db.url(database));
    await db.sql("UPDATE onceward.meta SET version = 3; UPDATE onceward.writers SET stale = true", database);
    await expect(begin(store, "k")).rejects.toMatchObject({ code: "RECORD_TOO_NEW" });
    await expect(openPostgresAt(db.url(database))).rejects.toThrow(
      new StoreOpenError("the schema onceward has version 3, and this onceward supports 2: update onceward"),
    );
  });

  it("succeeds while the database is down, and ignores PG variables", async () => {
    const own = await server();
    const url = own.url(await own.newDatabase());
    await own.stop("SIGINT");
    const { ready } = await startProcess({
      ONCEWARD_STORE: url,
      PGOPTIONS: "-c default_transaction_read_only=on",
      PGSSLMODE: "require",
    });
    const readiness = async () => (await fetch(`http://${ready.ops}/readyz`)).status;
    expect([await readiness(), ready.store]).toEqual([503, expect.not.stringContaining(PASSWORD)]);
    await own.resume();
    await expect.poll(readiness, POLL).toBe(200);
    const { stdout } = await onceward(["info", "--address", ready.listen]);
    expect(stdout).toMatch(/postgres.*committed and synced to disk before each response; no synchronous replica/s);
  });
});

describe("a login", () => {
  it("names the fix for a wrong password, role or database", async () => {
    const url = db.url(await db.newDatabase());
    const pooler = owned(await startPooler(db));
    for (const wrong of [url, pooler.url("postgres")]) {
      expect(await reasonAt(wrong.replace(PASSWORD, "wrong-pw"))).toMatch(
        /authentication failed.*correct the password/,
      );
    }
    expect(await reasonAt(url.replace(`:${PASSWORD}`, ""))).toMatch(/needs a password: put it in the URL/);
    expect(await reasonAt(db.url("missing"))).toMatch(/create the database missing/);
    for (const wrong of [pooler.url("missing"), `${pooler.url("postgres")}&options=-c%20work_mem%3D8MB`]) {
      const reason = expect.stringMatching(/does not exist|startup parameter/);
      expect((await storeAt(wrong)).status()).toMatchObject({ isUnsupported: true, reason });
    }
  });

  it.each(["-c work_mem=much", "-c no_such_setting=1", "-c log_statement=all"])(
    "never fails open with the options %s",
    async (options) => {
      const store = await storeAt(`${db.url(await db.newDatabase())}?options=${encodeURIComponent(options)}`);
      await expect(begin(store, "k")).rejects.toMatchObject({
        neverFailOpen: true,
        message: expect.stringContaining("options in the URL"),
      });
      expect(store.status().isUnsupported).toBe(true);
    },
  );

  it.each([
    ["XX000", "Tenant or user not found", true],
    ["08P01", "bouncer config error", true],
    ["08004", "rejected", true],
    ["ZZ999", "a code of the future", true],
    ["57P03", "the database system is starting up", false],
    ["53300", "sorry, too many clients already", false],
    ["08006", "connection failure", false],
    ["08P01", "no more connections allowed (max_client_conn)", false],
    ["08P01", "pgbouncer cannot connect to server", false],
    ["08P01", "client connections exceeded (max_db_client_connections)", false],
    ["08P01", "server DNS lookup failed", false],
    ["08P01", "the database system is in recovery mode", false],
    ["08P01", "remaining connection slots are reserved for roles with the SUPERUSER attribute", false],
    ["XX000", "Couldn't connect to compute node", false],
    ["XX000", "Max client connections reached", false],
    ["XX000", "Connection failed {:error, :econnrefused}", false],
    ["XX000", "DbHandler exited", false],
    ["XX000", "too many failed attempts to connect to the database", false],
    ["XX000", "Circuit breaker open: Too many authentication errors", true],
    ["XX000", "Failed to connect to database: password authentication failed", true],
  ])("that a pooler rejects with %s, %s, has neverFailOpen = %s", async (code, message, neverFailOpen) => {
    const fields = Buffer.from(`SFATAL\0C${code}\0M${message}\0\0`);
    const reply = Buffer.concat([Buffer.from([0x45, 0, 0, 0, 4 + fields.length]), fields]);
    const mock = createServer((socket) => socket.on("error", () => {}).once("data", () => socket.end(reply)));
    onTestFinished(() => void mock.close());
    await once(mock.listen(0, "127.0.0.1"), "listening");
    const store = await storeAt(`postgres://app@127.0.0.1:${(mock.address() as AddressInfo).port}/db?sslmode=disable`);
    await expect(begin(store, "k")).rejects.toMatchObject({ refusal: code, neverFailOpen });
    expect(store.status().isUnsupported).toBe(neverFailOpen);
  });

  it("may fail open behind PgBouncer while the server is full or down", async () => {
    const own = await server({ settings: ["fsync = off"] });
    const database = await own.newDatabase();
    const expectOutage = async (message: RegExp, timeoutMs: number) => {
      const store = await storeAt(owned(await startPooler(own)).url(database), { timeoutMs });
      const error = { message: expect.stringMatching(message), neverFailOpen: false };
      await expect(begin(store, "k")).rejects.toMatchObject(error);
      await store.close();
    };
    await own.sql(`ALTER ROLE ${ROLE} CONNECTION LIMIT 0`);
    await expectOutage(/too many connections|been failing|cannot connect/, 30_000);
    await own.stop("SIGINT");
    await expectOutage(/no response|timeout|been failing|cannot connect/, 500);
  });

  it.each(["end", "resetAndDestroy"] as const)("may fail open after %s during the TLS handshake", async (close) => {
    const mock = createServer((socket) =>
      socket.on("error", () => {}).once("data", () => socket.once("data", () => socket[close]()).write("S")),
    );
    onTestFinished(() => void mock.close());
    await once(mock.listen(0, "127.0.0.1"), "listening");
    const root = db.file("root.pem", authority("ca").certificate);
    const store = await storeAt(
      `postgres://app@127.0.0.1:${(mock.address() as AddressInfo).port}/db?sslrootcert=${root}`,
    );
    await expect(begin(store, "k")).rejects.toMatchObject({ code: "STORE_UNAVAILABLE", neverFailOpen: false });
  });

  it("reads its password file again for each connection", async () => {
    await db.sql("CREATE ROLE rotating LOGIN PASSWORD 'first'");
    await db.sql("CREATE DATABASE rotating OWNER rotating");
    const passwordFile = db.file("password", "\uFEFFfirst\r\n");
    const url = db.url("rotating", "rotating").replace(`:${PASSWORD}`, "");
    const store = await storeAt(url, { passwordFile });
    await effect(store, "before");
    await db.sql(`ALTER ROLE rotating PASSWORD 'second'`);
    await db.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'rotating'");
    await expect.poll(() => store.status().reason, POLL).toMatch(/correct the password/);
    expect(store.status().reason).not.toContain("The password file");
    writeFileSync(passwordFile, "second\n\n");
    await expect.poll(() => store.status().reason, POLL).toMatch(/_FILE. The password file has a blank line after/);
    writeFileSync(passwordFile, "");
    await expect.poll(() => store.status().reason, POLL).toMatch(/needs a password.*The password file is blank/);
    writeFileSync(passwordFile, "second\n");
    await serving(store);
    expect([(await begin(store, "before")).kind, store.status().gaps]).toEqual(["replay", []]);
    await expect(openPostgresAt(url, { passwordFile: "/missing" })).rejects.toThrow(/PASSWORD_FILE: cannot read/);
  });

  it("rejects a replica, and finds the primary among several hosts", async () => {
    const database = await db.newDatabase();
    await effect(await storeAt(db.url(database)), "k");
    const replica = owned(await db.baseBackup({ asReplica: true }));
    await replica.resume();
    expect(await reasonAt(replica.url(database))).toMatch(/use the primary's address/);
    const both = db.url(database).replace("@", `@${encodeURIComponent(replica.folder)}:5432,`);
    expect((await begin(await storeAt(both), "k")).kind).toBe("replay");

    await replica.promote();
    await replica.sql(`ALTER DATABASE ${database} SET default_transaction_read_only = on`);
    await effect(await storeAt(`${both}?target_session_attrs=read-write`), "written");
    expect((await begin(await storeAt(db.url(database)), "written")).kind).toBe("replay");
    const readOnly = both.replace(encodeURIComponent(db.folder), encodeURIComponent(`${db.folder}/down`));
    expect(await reasonAt(readOnly)).toMatch(/check that default_transaction_read_only is off/);
    await replica.sql(`ALTER DATABASE ${database} RESET default_transaction_read_only`);
    await serving(await storeAt(readOnly, ACCEPTS_LAG));
  });

  it("does not fail open if one host is a replica and the other rejects the password", async () => {
    const own = await server({ settings: ["fsync = off"] });
    const replica = owned(await own.baseBackup({ asReplica: true }));
    replica.allow("local all all trust");
    await replica.resume();
    const both = own.url().replace("@", `@${encodeURIComponent(replica.folder)}:5432,`);
    const store = await storeAt(both.replace(PASSWORD, "wrong-pw"));
    await expect(begin(store, "k")).rejects.toMatchObject({ refusal: "28P01", neverFailOpen: true });
  });

  it("uses TLS as libpq does", async () => {
    const [ca, stranger, port] = [authority("ca"), authority("stranger"), await reservePort()];
    const own = await server({ port, settings: ["fsync = off"] });
    const database = await own.newDatabase();
    const tcp = (options: string, host = "localhost") =>
      `postgres://${ROLE}:${PASSWORD}@${host}:${port}/${database}?${options}`;
    expect(await reasonAt(tcp(""))).toBe("");
    expect(await reasonAt(tcp("sslmode=require"))).toMatch(/enable TLS on the server/);
    const anyRoot = `sslrootcert=${own.file("any.pem", ca.certificate)}`;
    expect(await reasonAt(tcp(anyRoot))).toMatch(/enable TLS on the server, or set sslmode=prefer/);
    expect(await reasonAt(tcp(`${anyRoot}&sslmode=prefer`))).toBe("");
    expect(await reasonAt(tcp("channel_binding=require"))).toMatch(/no SCRAM login with channel binding/);

    const [identity, client] = [ca.issue("localhost"), ca.issue(ROLE)];
    const [root, wrongRoot] = [own.file("ca.pem", ca.certificate), own.file("other.pem", stranger.certificate)];
    const files = [own.file("server.pem", identity.certificate), own.file("server.key", identity.privateKey)];
    own.configure(
      "ssl = on",
      `ssl_cert_file = '${files[0]}'`,
      `ssl_key_file = '${files[1]}'`,
      `ssl_ca_file = '${root}'`,
    );
    const allow = (method: string) => {
      own.allow("local all admin trust", `hostssl all all 127.0.0.1/32 ${method}`);
      return own.reload();
    };
    await allow("scram-sha-256");
    const works = [
      "",
      "sslmode=allow",
      "sslmode=require&channel_binding=require",
      `sslmode=verify-full&sslrootcert=${root}`,
    ];
    for (const options of works) expect(await reasonAt(tcp(options)), options).toBe("");
    expect(await reasonAt(tcp(`sslmode=verify-ca&sslrootcert=${root}`, "127.0.0.1"))).toBe("");
    expect(await reasonAt(tcp(`sslmode=verify-full&sslrootcert=${root}`, "127.0.0.1"))).toMatch(
      /use a host name that is in/,
    );
    for (const options of ["sslmode=verify-full", `sslmode=require&sslrootcert=${wrongRoot}`]) {
      expect(await reasonAt(tcp(options)), options).toMatch(/set sslrootcert/);
    }
    expect(await reasonAt(tcp("sslmode=disable"))).toMatch(/pg_hba.conf/);
    expect(await reasonAt(tcp("").replace(PASSWORD, "wrong-pw"))).toMatch(/correct the password/);

    for (const method of ["password", "trust"]) {
      await allow(method);
      expect(await reasonAt(tcp("channel_binding=require")), method).toMatch(/no SCRAM login with channel binding/);
    }
    await allow("cert");
    const [cert, key] = [own.file("client.pem", client.certificate), own.file("client.key", client.privateKey)];
    expect(await reasonAt(tcp("sslmode=require"))).toMatch(/requires a valid client certificate/);
    expect(await reasonAt(tcp(`sslmode=require&sslcert=${cert}&sslkey=${key}`))).toBe("");

    // The server would now also accept a login without TLS.
    own.allow("local all admin trust", "hostssl all all 127.0.0.1/32 cert", "host all all 127.0.0.1/32 scram-sha-256");
    await own.reload();
    const clientOf = ({ certificate, privateKey }: typeof client, name: string) =>
      `sslcert=${own.file(`${name}.pem`, certificate)}&sslkey=${own.file(`${name}.key`, privateKey)}`;
    for (const options of [`sslrootcert=${wrongRoot}`, `sslmode=prefer&sslrootcert=${wrongRoot}`]) {
      expect(await reasonAt(tcp(options)), options).toMatch(/set sslrootcert/);
    }
    for (const options of [clientOf(stranger.issue(ROLE), "unknown"), clientOf(ca.issue("other"), "misnamed")]) {
      expect((await storeAt(tcp(options))).status(), options).toMatchObject({ serving: false });
    }
    expect(await reasonAt(tcp(`sslrootcert=${root}&sslcert=${cert}&sslkey=${key}`))).toBe("");
  });

  it("sends no password to a server that offers channel binding and then asks for clear text", async () => {
    const request = (code: number, text = "") =>
      Buffer.from([0x52, 0, 0, 0, 8 + text.length, 0, 0, 0, code, ...Buffer.from(text)]);
    const { certificate: cert, privateKey: key } = authority("ca").issue("localhost");
    const received = Promise.withResolvers<string>();
    const mock = createServer((plain) =>
      plain
        .on("error", () => {})
        .once("data", () => {
          plain.write("S");
          const replies = [request(10, "SCRAM-SHA-256-PLUS\0\0"), request(3)];
          const socket = new TLSSocket(plain, { isServer: true, cert, key }).on("error", () => {});
          let text = "";
          socket
            .on("close", () => received.resolve(text))
            .on("data", (bytes) => {
              text += bytes;
              const reply = replies.shift();
              if (reply === undefined) socket.destroy();
              else socket.write(reply);
            });
        }),
    ).listen(0, "127.0.0.1");
    onTestFinished(() => void mock.close());
    await once(mock, "listening");
    const { port } = mock.address() as AddressInfo;
    const store = await storeAt(
      `postgres://app:${PASSWORD}@127.0.0.1:${port}/db?sslmode=require&channel_binding=require`,
    );
    expect(await received.promise).not.toContain(PASSWORD);
    expect(store.status().reason).toMatch(/no SCRAM login with channel binding/);
  });
});
