package client_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"strconv"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardtest"
)

type generated struct {
	Text     string
	Integer  int64
	Float    float64
	At       time.Time
	Money    *money
	Secret   *secret
	Err      error
	Untyped  any
	Children []generated
	Named    map[string]*generated
	private  int
}

func generateUntyped(random *rand.Rand) any {
	switch random.IntN(4) {
	case 0:
		return []any{generateUntyped(random), generateUntyped(random)}
	case 1:
		return map[string]any{generateText(random): generateUntyped(random)}
	}
	leaves := []any{nil, true, generateText(random), random.Int64() >> random.IntN(20), random.Float64(), money{1}}
	return leaves[random.IntN(len(leaves))]
}

func generateText(random *rand.Rand) string {
	texts := []string{"", "<é>\u2028", "\x00", "9007199254740993", `\ufffd`, "\ufffd", "😀", "\xff"}
	return texts[random.IntN(len(texts))]
}

func generate(random *rand.Rand) (g generated) {
	setters := []func(){
		func() { g.Text = generateText(random) },
		func() { g.Integer, g.Float = int64(random.Uint64()), random.NormFloat64()*1e18 },
		func() { g.At = time.Unix(0, random.Int64()).UTC() },
		func() { g.Money = &money{random.Int64N(2)} },
		func() { g.Secret = new(secret(generateText(random))) },
		func() { g.Err = errBroken },
		func() { g.Untyped = generateUntyped(random) },
		func() { g.Children = append(g.Children, generate(random)) },
		func() { g.Named = map[string]*generated{generateText(random): new(generate(random))} },
		func() { g.private = random.IntN(2) },
	}
	for range 2 {
		setters[random.IntN(len(setters))]()
	}
	return g
}

func TestAReplayEqualsTheFirstResultUnlessTheClientWarned(t *testing.T) {
	seed := need(strconv.ParseUint(cmp.Or(os.Getenv("SEED"), "1"), 10, 64))
	random, client, logged := rand.New(rand.NewPCG(seed, 0)), oncewardtest.New(t), captureLogs(t)
	seen := map[string]int{}
	for index := range 1000 {
		value, operation := generate(random), fmt.Sprint("op", index)
		need(onceward.Once(t.Context(), client, operation, "key", returning(value)))
		got, err := onceward.Once(t.Context(), client, operation, "key", returning(generated{}))
		warned, same := logged.count("operation="+operation+" ") == 1, reflect.DeepEqual(got, value)
		switch {
		case err == nil && same && !warned:
			seen["equal"]++
		case err == nil && !same && warned:
			seen["warned"]++
		case outcomeOf(err) == onceward.ResultGone && warned:
			seen["failed"]++
		default:
			t.Fatalf("SEED=%d: %#v was replayed as %#v, %v; warned: %v", seed, value, got, err, warned)
		}
	}
	equal(t, len(seen), 3)
}
