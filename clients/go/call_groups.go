package onceward

import (
	"cmp"
	"slices"
	"sync"

	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
)

// rememberedMax limits the addresses that a group remembers, and the downstream keys that an attempt remembers.
const rememberedMax = 1000

const sharedKeyWarning = "this call got the result of an earlier call in the same workflow or attempt, so its effect " +
	"did not run: give each effect its own step name, such as ship-1 and ship-2, " +
	"or its own part in DownstreamKey(part); if the call is a retry of the same effect, keep its name and key, " +
	"and create a new workflow value for each try"

// callGroup tracks related calls: the steps of one Workflow value, or the Once calls inside one attempt's effect (its
// inner calls). It detects two different effects that use the same address by mistake. The sidecar would treat the
// second effect as a duplicate, and it would not run.
type callGroup struct {
	mu  sync.Mutex
	ran map[[4]string]bool
	// failures counts the calls that have failed.
	failures int
}

// groupCall is one call's membership in a group. It is nil for a call without a group, and its methods then do nothing.
type groupCall struct {
	group    *callGroup
	id       [4]string
	failures int
}

func (g *callGroup) join(address *oncewardv1.RecordAddress) *groupCall {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	id := [4]string{cmp.Or(address.Namespace, "default"), address.Operation, address.Stream, address.Key}
	return &groupCall{group: g, id: id, failures: g.failures}
}

// started records that this call runs the effect of its address. It must be called before the effect runs, because a
// concurrent call with the same address can get the result, and check isShared, before this call returns.
func (c *groupCall) started() {
	if c == nil {
		return
	}
	g := c.group
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ran == nil {
		g.ran = map[[4]string]bool{}
	}
	if c.failures == g.failures && len(g.ran) < rememberedMax {
		g.ran[c.id] = true
	}
}

// isShared reports whether another call of the group has run an effect with this address.
func (c *groupCall) isShared() bool {
	if c == nil {
		return false
	}
	c.group.mu.Lock()
	defer c.group.mu.Unlock()
	return c.failures == c.group.failures && c.group.ran[c.id]
}

// failed records that a call has failed, and clears the group's addresses. The program may now retry all the calls, and
// those retries must not be reported as sharing an address.
func (c *groupCall) failed() {
	if c == nil {
		return
	}
	c.group.mu.Lock()
	defer c.group.mu.Unlock()
	c.group.ran = nil
	c.group.failures++
}

// owners maps each downstream key to the running attempt that created it. An inner call that uses a downstream key as
// its key can thus find its enclosing attempt, even without that attempt's context.
var owners sync.Map

// ownerOf returns nil unless the key is a downstream key of a running attempt.
func ownerOf(key string) *Attempt {
	owner, _ := owners.Load(key)
	attempt, _ := owner.(*Attempt)
	return attempt
}

// innerCalls tracks the calls that are keyed by an attempt's downstream keys. The attempt's mutex guards it.
type innerCalls struct {
	isRunning bool
	keys      []string
	// group is nil if another running attempt has the same downstream keys, because the inner calls of the two attempts
	// cannot be told apart.
	group *callGroup
}

// mayHave reports whether the key is a downstream key of the attempt, or there are too many of those to tell.
func (c *innerCalls) mayHave(key string) bool {
	return len(c.keys) >= rememberedMax || slices.Contains(c.keys, key)
}

// rememberKey registers this attempt in owners for a key that DownstreamKey has returned.
func (a *Attempt) rememberKey(key string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.inner.isRunning {
		if !a.inner.mayHave(key) {
			a.inner.keys = append(a.inner.keys, key)
		}
		return
	}
	previous, wasOwned := owners.Swap(key, a)
	switch {
	case previous == a:
		return
	case wasOwned:
		a.inner.group = nil
	case len(a.inner.keys) == 0:
		a.inner.group = &callGroup{}
	}
	if a.inner.keys = append(a.inner.keys, key); len(a.inner.keys) > rememberedMax {
		owners.CompareAndDelete(a.inner.keys[0], a)
		a.inner.keys = a.inner.keys[1:]
	}
}

// forgetKeys removes the attempt's downstream keys from owners. It is called when the effect has ended.
func (a *Attempt) forgetKeys() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, key := range a.inner.keys {
		owners.CompareAndDelete(key, a)
	}
	a.inner.isRunning, a.inner.group = false, nil
}

// encloses reports whether a call with this attempt's context and this key is its inner call. A background job can keep
// the context after the attempt has ended, and then only a downstream key makes an inner call.
func (a *Attempt) encloses(key string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.inner.isRunning || a.inner.mayHave(key)
}

// joinGroup adds a call to the group of its workflow or enclosing attempt. It returns nil if the call is neither a
// workflow step nor keyed by a downstream key. For a downstream key, it also sets the enclosing attempt as the Begin's
// parent.
func joinGroup(s *settings) *groupCall {
	group := s.steps
	if owner := ownerOf(s.begin.Address.Key); owner != nil {
		s.begin.Parent = owner.address
		owner.mu.Lock()
		// Prefer the attempt's group, because it covers the steps of every Workflow value that the attempt uses.
		group = cmp.Or(owner.inner.group, group)
		owner.mu.Unlock()
	}
	return group.join(s.begin.Address)
}
