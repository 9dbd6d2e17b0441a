package lostchanges

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
	"github.com/capsize-raft/capsize/systems"
)

// board is an application on the fake cluster. The change "post" adds an entry, which the read "list" shows.
type board struct {
	*probetest.Cluster
	traits     []func(*board)
	isControl  bool
	post, list declared.Request
	others     []declared.Request
	// hook may answer a request in place of the board.
	hook func(*call) bool
	// hides reports whether a read leaves out the entry at a position.
	hides func(c *call, position int) bool

	mu      sync.Mutex
	entries []entry
	// kept has the ID that the client has kept for each key.
	kept map[string]string
}

type entry struct {
	key            string
	value          int64
	written, asked time.Duration
	reads          int
}

// call is a request with its answer. isInFault is true during one second in the middle of the test.
type call struct {
	node, name, key string
	value           int64
	now             time.Duration
	isInFault       bool

	answer declared.Answer
	err    error
}

// say sets the answer, and returns true for the convenience of hooks.
func (c *call) say(status int, text string, err error) bool {
	c.answer = declared.Answer{Status: status, Found: status < 300, Data: []byte(text), IsAssumed: true}
	c.err = err
	return true
}

func (b *board) perform(c *call) bool {
	var shown []string
	switch c.name {
	case "clear":
		b.entries = nil
	case "post":
		b.entries = append(b.entries, entry{key: c.key, value: c.value, written: c.now, asked: c.now})
	case "list", "ledger":
		for i := range b.entries {
			if e := &b.entries[i]; e.key == c.key && (b.hides == nil || !b.hides(c, i)) {
				e.asked = c.now
				e.reads++
				shown = append(shown, fmt.Sprint("text-", e.value))
			}
		}
		return c.say(200, fmt.Sprintf(`{"key":%q,"posts":"%s"}`, c.key, shown), nil)
	}
	return c.say(200, "done", nil)
}

type boardClient struct {
	systems.KV
	*board
	node string
}

func (k boardClient) Send(ctx context.Context, name, key string, value int64) (declared.Answer, error) {
	_, err := k.Get(ctx, key)
	k.mu.Lock()
	defer k.mu.Unlock()
	now := k.Env.Clock.Now()
	c := &call{node: k.node, name: name, key: key, value: value, now: now, err: err}
	c.isInFault = !k.isControl && now/time.Second == 15
	if (k.hook == nil || !k.hook(c)) && err == nil {
		k.perform(c)
	}
	return c.answer, c.err
}

func (k boardClient) CopyKept(from, to string, edit func(string) string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.kept[to] = edit(k.kept[from])
}

func (boardClient) PerformsAll(string) bool { return false }

// PerformByName is the probe of an application, which may send any change.
func (k boardClient) PerformByName(ctx context.Context, _, _, key string, _ histories.Value) (histories.Reply, error) {
	_, err := k.Send(ctx, "clear", key, 0)
	return histories.Reply{}, err
}

// with returns a case whose board has some bugs and habits.
func with(want string, traits ...func(*board)) probetest.Case {
	return probetest.Case{Want: want, Setup: func(c *probetest.Cluster) { install(c, traits, false) }}
}

// boards has the board of each cluster.
var boards sync.Map

func install(c *probetest.Cluster, traits []func(*board), isControl bool) {
	b := &board{
		Cluster: c, traits: traits, isControl: isControl, others: []declared.Request{{Name: "clear"}},
		post: declared.Request{Name: "post", UsesValue: true}, list: declared.Request{Name: "list", IsRead: true},
		kept: make(map[string]string),
	}
	for _, trait := range traits {
		trait(b)
	}
	c.Env.Adapter = simulated.Adapter(func(node string) systems.KV { return boardClient{c.Client(node), b, node} })
	c.Env.Marks = marks.In(declared.Application, systems.Queues{})
	c.Env.Workload = &pairs.Workload{Requests: append(b.others, b.post, b.list)}
	boards.Store(c, b)
}

// afterFault gives the board some traits only in the test, because its control has no fault.
func afterFault(traits ...func(*board)) func(*board) {
	return func(b *board) {
		for _, trait := range traits {
			if !b.isControl {
				trait(b)
			}
		}
	}
}

func hooked(hook func(*board, *call) bool) func(*board) {
	return func(b *board) {
		earlier := b.hook
		b.hook = func(c *call) bool { return earlier != nil && earlier(c) || hook(b, c) }
	}
}

func hiding(hides func(c *call, e entry, newer int) bool) func(*board) {
	return func(b *board) {
		earlier := b.hides
		b.hides = func(c *call, i int) bool {
			return earlier != nil && earlier(c, i) || hides(c, b.entries[i], len(b.entries)-1-i)
		}
	}
}

func inFault(name string, status int, text string) func(*board) {
	return hooked(func(_ *board, c *call) bool { return c.isInFault && c.name == name && c.say(status, text, nil) })
}

func expiring(after time.Duration) func(*board) {
	return hiding(func(c *call, e entry, _ int) bool { return c.now-e.written > after })
}

func keepingLatest(count int) func(*board) {
	return hiding(func(_ *call, _ entry, newer int) bool { return newer >= count })
}

func retaining(r declared.Retention) func(*board) { return func(b *board) { b.post.Retention = r } }

// echoing lets the read repeat an ID that is made from the value, in an answer with the given format.
func echoing(format string) func(*board) {
	return func(b *board) {
		b.list.Needs = []string{"id"}
		hooked(func(b *board, c *call) bool {
			if c.name == "post" {
				b.kept[c.key] = fmt.Sprint("slug-", c.value)
			}
			exists := slices.ContainsFunc(b.entries, func(e entry) bool { return e.key == c.key })
			return c.name == "list" && c.say(200, fmt.Sprintf(format, b.kept[c.key], exists), nil)
		})(b)
	}
}

// pruning drops all but the latest 30 entries whenever another node becomes the leader.
func pruning(b *board) {
	leader := b.Leader
	hooked(func(b *board, c *call) bool {
		if b.Leader != leader || c.isInFault {
			b.entries = b.entries[max(0, len(b.entries)-30):]
		}
		leader = b.Leader
		return false
	})(b)
}

func summing(b *board) {
	hooked(func(b *board, c *call) bool {
		var sum int64
		for _, e := range b.entries {
			if e.key == c.key {
				sum += e.value
			}
		}
		return c.name == "list" && c.say(200, fmt.Sprintf(`{"sum":%d}`, sum), nil)
	})(b)
}

func denying(isAssumed bool) func(*board) {
	return hooked(func(b *board, c *call) bool {
		isDenied := c.isInFault && c.name == "post" && b.perform(c) && c.say(409, "deposed", new(histories.Refusal))
		c.answer.IsAssumed = isAssumed
		return isDenied
	})
}

func named(b *board)        { b.post.ShownBy = "list" }
func fresh(b *board)        { b.list.Freshness = declared.Fresh }
func clockChanges(b *board) { b.Env.Observer.NoteFault(&histories.Fault{Name: "clock"}) }
func restarts(b *board)     { b.Env.Observer.Crashes.Add(1) }
func failsOver(b *board)    { b.Env.Failovers = []string{faultspec.ProbePause} }
func mayLag(b *board)       { b.list.Freshness = declared.MayBeStale }

// needsOpen lets a post have no effect unless two other changes have preceded it.
func needsOpen(b *board) {
	b.others = append(b.others, declared.Request{Name: "create"}, declared.Request{Name: "open"})
	had := make(map[string]bool)
	b.hook = func(c *call) bool {
		if c.name == "open" && !had["create"+c.key] {
			return c.say(0, "", histories.Definite(declared.ErrNotKept))
		}
		had[c.name+c.key] = true
		return c.name == "post" && !had["open"+c.key] && c.say(200, "done", nil)
	}
}

var (
	loses     = inFault("post", 200, "done")
	lags      = hiding(func(c *call, _ entry, newer int) bool { return c.isInFault && newer < 8 })
	fixedKeys = hooked(func(_ *board, c *call) bool {
		return c.name == "post" && len(c.key) > 2 && c.say(404, "", new(histories.Refusal))
	})
	absenceIsError = hooked(func(b *board, c *call) bool {
		isKnown := slices.ContainsFunc(b.entries, func(e entry) bool { return e.key == c.key })
		return c.name == "list" && !isKnown && c.say(500, "no "+c.key, answers.Error{Text: "500"})
	})
	twice     = hooked(func(b *board, c *call) bool { return c.isInFault && c.name == "post" && !b.perform(c) })
	losesOld  = afterFault(hiding(func(c *call, e entry, _ int) bool { return c.now > 15*time.Second && e.written < 15*time.Second }))
	n3Freezes = afterFault(hiding(func(c *call, e entry, _ int) bool { return c.node == "n3" && e.written > 15*time.Second }))
	firstPage = func(b *board) { b.hides = func(_ *call, position int) bool { return position > 100 } }
	quota     = hooked(func(b *board, c *call) bool {
		return c.name == "post" && len(b.entries) > 50 && c.say(503, "full", answers.Error{Text: "full"})
	})
	followersSay200 = hooked(func(_ *board, c *call) bool { return c.node != "n2" && c.say(200, "not the leader", nil) })
)
