package client_test

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardtest"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	_ "modernc.org/sqlite"
)

// That command starts the servers that the variables name.
const help = "is not set: run npm run test:client -- go [arguments of go test]"

func variable(t *testing.T, name string) string {
	t.Helper()
	value := os.Getenv(name)
	if value == "" {
		t.Skip(name, help)
	}
	return value
}

var startedAt = time.Now().UnixNano()

// keyOf returns a key that no other test has used, nor an earlier run beside the same sidecar.
func keyOf(t *testing.T) string { return fmt.Sprint(t.Name(), " ", startedAt) }

// dial returns a client of the sidecar that runs beside the tests.
func dial(t *testing.T, defaults ...onceward.Option) *onceward.Client {
	t.Helper()
	variable(t, "ONCEWARD_ADDRESS")
	client, err := onceward.Dial(t.Context(), defaults...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// beside runs a test with a client of the sidecar, and with one of oncewardtest: both have to behave alike.
func beside(t *testing.T, test func(t *testing.T, client *onceward.Client), defaults ...onceward.Option) {
	t.Run("a sidecar", func(t *testing.T) { test(t, dial(t, defaults...)) })
	t.Run("oncewardtest", func(t *testing.T) { test(t, oncewardtest.New(t, defaults...)) })
}

// connect returns a connection of the test's own to the same sidecar.
func connect(t *testing.T) *grpc.ClientConn {
	t.Helper()
	insecurely := grpc.WithTransportCredentials(insecure.NewCredentials())
	conn, err := grpc.NewClient(variable(t, "ONCEWARD_ADDRESS"), insecurely)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// stoppedSidecar returns the address of a private socket that refuses connections.
func stoppedSidecar(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "s")
	listener := need(net.ListenUnix("unix", &net.UnixAddr{Name: path}))
	listener.SetUnlinkOnClose(false)
	listener.Close()
	return "unix:" + path
}

// eventually waits until a condition holds.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("never happened: ", what)
		}
	}
}

type database struct {
	name string
	open func(t *testing.T) *sql.DB
}

var databases = []database{
	{"sqlite", func(t *testing.T) *sql.DB {
		return open(t, "sqlite", filepath.Join(t.TempDir(), "accounts.db")+"?_pragma=busy_timeout(20000)&_txlock=immediate")
	}},
	{"postgres", func(t *testing.T) *sql.DB { return open(t, "pgx", postgres(t)) }},
	{"mariadb", func(t *testing.T) *sql.DB {
		return open(t, "mysql", "root@unix("+variable(t, "TEST_MARIADB")+"/socket)/postgres")
	}},
}

func postgres(t *testing.T) string {
	return "host=" + variable(t, "TEST_POSTGRES") + " user=test dbname=postgres"
}

func open(t *testing.T, driver, source string) *sql.DB {
	t.Helper()
	db, err := sql.Open(driver, source)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	if _, err := db.ExecContext(context.Background(), onceward.Schema); err != nil {
		t.Fatal(err)
	}
	return db
}
