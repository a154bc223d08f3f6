package client_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"net"
	"net/netip"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardtest"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/protobuf/proto"
	"gorm.io/gorm"
)

type money struct{ cents int64 }

type invoice struct {
	Total money `json:"total"`
}

type secret string

func (secret) MarshalText() ([]byte, error) { return []byte("***"), nil }

// replayed passes the replay of a value to check twice: from the sidecar, and from the effect's row after a crash.
func replayed[T any](t *testing.T, value T, warnings int, check func(t *testing.T, got T, err error)) {
	t.Run(reflect.TypeFor[T]().Name(), func(t *testing.T) {
		client, db, logged, runs := dial(t, onceward.Repeatable()), databases[0].open(t), captureLogs(t), 0
		effect := func(ctx context.Context, a *onceward.Attempt) (T, error) {
			return onceward.InTx(ctx, a, db, func(context.Context, *sql.Tx) (T, error) {
				runs++
				return value, nil
			})
		}
		equal(t, reflect.DeepEqual(need(call(t, client, effect)), value), true)
		for range 2 {
			got, err := call(t, client, effect)
			check(t, got, err)
			forget(t, "pay", keyOf(t))
		}
		equal(t, runs, 1)
		equal(t, logged.count("WARN"), warnings)
	})
}

func failsAt[T any](t *testing.T, value T, field string) {
	replayed(t, value, 1, func(t *testing.T, _ T, err error) {
		equal(t, outcomeOf(err), onceward.ResultGone)
		expect(t, fmt.Sprint(err), "the field "+field+" ")
	})
}

func replaysAs[T any](t *testing.T, value, want T, warnings int) {
	replayed(t, value, warnings, func(t *testing.T, got T, err error) {
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %#v, %v, want %#v", got, err, want)
		}
	})
}

func TestAReplayThatWouldBeWrongFailsAndNamesTheField(t *testing.T) {
	failsAt(t, money{100}, "$")
	failsAt(t, []*invoice{{}, {money{100}}}, "$[1].total")
	failsAt(t, struct{ money }{money{100}}, "$.money")
	failsAt(t, map[string]secret{"token": "hunter2"}, "$.token")
	failsAt(t, struct{ Reason error }{errBroken}, "$.Reason")
	failsAt(t, struct{ Name string }{"caf\xe9"}, "$.Name")
}

func TestLargeIntegersWithoutADeclaredTypeKeepTheirValue(t *testing.T) {
	value := map[string]any{"id": int64(9007199254740993), "more": []any{uint64(math.MaxUint64), 1.5, 100.0}}
	replaysAs(t, value, value, 0)
}

func TestTheJSONFormIsReplayedWithAWarning(t *testing.T) {
	type cached struct{ ID, hits int }
	replaysAs(t, map[string]any{"id": 7}, map[string]any{"id": 7.0}, 1)
	replaysAs(t, cached{7, 1}, cached{ID: 7}, 1)
}

func TestCommonTypesReplayWithoutAWarning(t *testing.T) {
	type common struct {
		gorm.Model
		Zero    money
		Big     *big.Int
		IP      net.IP
		Addr    netip.Addr
		Raw     json.RawMessage
		Note    sql.NullString
		Empty   []int  `json:",omitempty"`
		Private string `json:"-"`
	}
	value := common{
		ID: 1, CreatedAt: time.Now(), Big: big.NewInt(7), IP: net.IP{127, 0, 0, 1},
		Addr: netip.IPv6Loopback(), Raw: []byte(`{ "a": 1 }`), Empty: []int{}, Private: "x",
	}
	replayed(t, value, 0, func(t *testing.T, got common, err error) {
		equal(t, string(need(json.Marshal(need(got, err)))), string(need(json.Marshal(value))))
	})
}

func TestAProtobufMessageKeepsItsOneof(t *testing.T) {
	payload := &oncewardv1.Fingerprint{Source: &oncewardv1.Fingerprint_Payload{Payload: []byte("x")}}
	for _, value := range []*oncewardv1.BeginRequest{{LeaseMs: 7, Fingerprint: payload}, {LeaseMs: 7}, nil} {
		_ = value.String() // Sets the message's unexported state.
		replayed(t, value, 0, func(t *testing.T, got *oncewardv1.BeginRequest, err error) {
			equal(t, proto.Equal(need(got, err), value), true)
		})
	}
}

func TestUnexportedFieldsAreFingerprinted(t *testing.T) {
	type order struct {
		sync.Mutex
		self  *order
		items map[string]*money
		at    time.Time
	}
	now := time.Now()
	orderOf := func(cents int64, at time.Time) *order {
		o := &order{items: map[string]*money{"a": {1}, "b": {2}, "c": {cents}}, at: at}
		o.self = o
		return o
	}
	locked := orderOf(3, now.Round(0))
	locked.Lock()
	defer locked.Unlock()
	for name, c := range map[string]struct{ first, same, other any }{
		"value":    {money{100}, &money{100}, money{99900}},
		"zero":     {invoice{}, invoice{}, invoice{money{1}}},
		"untyped":  {[]any{money{1}, nil}, []any{money{1}, nil}, []any{money{2}, nil}},
		"embedded": {struct{ invoice }{}, struct{ invoice }{}, struct{ invoice }{invoice{money{1}}}},
		"graph":    {orderOf(3, now), locked, orderOf(4, now)},
	} {
		t.Run(name, func(t *testing.T) {
			client := oncewardtest.New(t)
			need(call(t, client, returning(1), onceward.Fingerprint(c.first)))
			equal(t, need(call(t, client, returning(2), onceward.Fingerprint(c.same))), 1)
			_, err := call(t, client, returning(3), onceward.Fingerprint(c.other))
			equal(t, outcomeOf(err), onceward.Mismatch)
		})
	}
}
