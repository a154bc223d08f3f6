import { describe, expect, it } from "vitest";
import { loadSettings } from "../../src/config/load.ts";
import { parsePostgresUrl } from "../../src/config/postgres/url.ts";
import { describeStore, parseStore } from "../../src/config/store-setting.ts";

const at = (host: string, port = 5432) => ({ hosts: [{ host, port }] });

describe("a PostgreSQL URL", () => {
  it.each([
    ["postgres://app:pw@db/shop", { ...at("db"), user: "app", password: "pw", database: "shop", sslmode: "prefer" }],
    ["POSTGRESQL://app@[::1]:6432", { ...at("::1", 6432), password: "", database: "app" }],
    ["postgres://a%40b:p%2F%3F%25@db/my%20shop", { user: "a@b", password: "p/?%", database: "my shop" }],
    ["postgres://app@server:p@ss#:+w@db/shop", { ...at("db"), user: "app@server", password: "p@ss#:+w" }],
    [
      "postgres://app@db/shop?sslmode=require&channel_binding=require",
      { sslmode: "require", channelBinding: "require" },
    ],
    [
      "postgres://app@db/shop?options=endpoint%3Dep-1&application_name=a",
      { options: "endpoint=ep-1", applicationName: "a" },
    ],
    ["postgres://app.ref:pw@pooler:6543/postgres?pgbouncer=true&supa=base-pooler.x", { user: "app.ref" }],
    ["postgresql://app@db/shop?schema=public&connection_limit=1&pool_timeout=0", { database: "shop" }],
    ["postgresql+asyncpg://app@db/shop?ssl=require", { sslmode: "require" }],
    ["postgres://app@db/shop?ssl=true", { sslmode: "require" }],
    ["jdbc:postgresql://db:5433/shop?user=app@srv&password=pw&currentSchema=x", { ...at("db", 5433), user: "app@srv" }],
    ["jdbc:postgresql://db/shop?user=app&ssl=true", { sslmode: "verify-full" }],
    ["jdbc:postgresql://db/shop?user=app&ssl=true&sslmode=require", { sslmode: "require" }],
    [
      "jdbc:postgresql://db/shop?user=app&ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory",
      { sslmode: "require" },
    ],
    ["jdbc:postgresql://db/shop?user=app&channelBinding=require", { channelBinding: "require" }],
    ["jdbc:postgresql://db/shop?user=app&ApplicationName=a&targetServerType=primary&tcpKeepAlive=true", at("db")],
    ["postgresql://app@db/shop?sslaccept=strict", { sslmode: "verify-full" }],
    ["postgresql://app@db/shop?sslmode=require&sslaccept=accept_invalid_certs", { sslmode: "require" }],
    ["pgsql://app@db/shop?serverVersion=16&charset=utf8", at("db")],
    ["ecto://app@db/shop?pool_size=10&timeout=15000", at("db")],
    ["postgres://app@db/shop?keepalives_idle=30&gssencmode=disable&prepared_statements=false&TimeZone=UTC", at("db")],
    ["postgres://app:pw@/shop?host=/cloudsql/p:r:i", at("/cloudsql/p:r:i")],
    ["postgres://app@%2Frun%2Fpostgresql/shop", at("/run/postgresql")],
    ["postgres://app@db/shop?sslrootcert=ca.pem", { sslmode: "require", sslrootcert: "ca.pem" }],
    ["postgres://app@db/shop?sslrootcert=system", { sslmode: "verify-full", sslrootcert: "" }],
    [
      "postgres://app@a:1,b/shop?target_session_attrs=read-write",
      {
        hosts: [
          { host: "a", port: 1 },
          { host: "b", port: 5432 },
        ],
      },
    ],
  ])("is read: %s", (text, expected) => {
    expect(parsePostgresUrl(text)).toMatchObject(expected);
    const shown = describeStore(parseStore(text));
    expect(parsePostgresUrl(shown.replace("://", "://app@")).hosts).toEqual(parsePostgresUrl(text).hosts);
    expect(shown).not.toMatch(/pw|@/);
  });

  it.each([
    ["postgres://app:SECRET/x@db/shop", "%2F"],
    ["postgres://app:12/SECRET@db/shop", "%2F"],
    ["postgres://app:12?SECRET@db/shop", "%3F"],
    ["postgres://app:SECRET%@db/shop", "%25"],
    ["postgres://db/shop?user=app&password=a&SECRET", "an option of the PostgreSQL URL is not supported"],
    ["postgres://app:SECRET@db/shop?sslcrl=x", "the option sslcrl"],
    ["postgres://app:SECRET@db/shop?gssencmode=require", "the option gssencmode"],
    ["postgres://app:SECRET@db/shop?sslfactory=com.example.Factory", "the option sslfactory"],
    ["postgres://app:SECRET@db/shop?sslmode=yes", "sslmode must be one of"],
    ["postgres://app:SECRET@db/shop?sslmode=verify-ca", "needs sslrootcert"],
    ["postgres://app:SECRET@db/shop?sslrootcert=system&sslmode=require", "needs sslmode=verify-full"],
    ["postgres://app:SECRET@db/shop?sslcert=a", "together"],
    ["postgres://app:SECRET@/shop", "no host"],
    ["postgres://db/shop", "no user"],
    ["host=db password=SECRET user=app dbname=shop", "write postgres://"],
    ["Host=db;Username=app;Password=SECRET", "write postgres://"],
    ["a=postgres://app:SECRET@db/shop,b=postgres://app:SECRET@db2/shop", "must be the whole of ONCEWARD_STORE"],
  ])("is rejected without its password: %s", (text, fix) => {
    expect(() => parseStore(text)).toThrow(fix);
    expect(() => parseStore(text)).not.toThrow(/secret/i);
  });

  it("excludes ONCEWARD_DURABILITY", () => {
    const env = { ONCEWARD_STORE: "postgres://app@db/shop", ONCEWARD_DURABILITY: "replicas:1" };
    expect(() => loadSettings(env)).toThrow("set synchronous_standby_names");
  });
});
