package lostchanges

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/requests"
	"github.com/capsize-raft/capsize/internal/run/application"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/load"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/run/pairs"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/systems"
)

// board is an application on the fake cluster. The change "post" adds an entry, which the read "list" shows.
type board struct {
	*probetest.Cluster
	post, list requests.Request
	others     []requests.Request
	// hook may answer a request in place of the board.
	hook func(*call) bool
	// hides reports whether a read leaves out the entry at a position.
	hides func(c *call, position int) bool

	mu      sync.Mutex
	entries []entry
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

	answer requests.Answer
	err    error
}

// say sets the answer, and returns true for the convenience of hooks.
func (c *call) say(status int, text string, err error) bool {
	c.answer = requests.Answer{Status: status, Found: status < 300, Data: []byte(text), IsAssumed: true}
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

func (k boardClient) Send(ctx context.Context, name, key string, value int64) (requests.Answer, error) {
	_, err := k.Get(ctx, key)
	k.mu.Lock()
	defer k.mu.Unlock()
	now := k.Env.Clock.Now()
	c := &call{node: k.node, name: name, key: key, value: value, now: now, isInFault: now/time.Second == 15, err: err}
	if (k.hook == nil || !k.hook(c)) && err == nil {
		k.perform(c)
	}
	return c.answer, c.err
}

func (boardClient) PerformsAll(string) bool { return false }

// PerformByName is the probe of an application, which may send any change.
func (k boardClient) PerformByName(ctx context.Context, _, _, key string, _ histories.Value) (histories.Reply, error) {
	_, err := k.Send(ctx, "clear", key, 0)
	return histories.Reply{}, err
}

// with returns a case whose board has some bugs and habits.
func with(want string, traits ...func(*board)) probetest.Case {
	return probetest.Case{Want: want, Setup: func(c *probetest.Cluster) {
		b := &board{
			Cluster: c, others: []requests.Request{{Name: "clear"}},
			post: requests.Request{Name: "post", UsesValue: true}, list: requests.Request{Name: "list", IsRead: true},
		}
		for _, trait := range traits {
			trait(b)
		}
		c.Env.Adapter = simulated.Adapter(func(node string) systems.KV { return boardClient{c.Client(node), b, node} })
		c.Env.Marks = marks.In(requests.Application, systems.Queues{})
		c.Env.Workload = &pairs.Workload{Requests: append(b.others, b.post, b.list)}
	}}
}

func hooked(hook func(*board, *call) bool) func(*board) {
	return func(b *board) {
		earlier := b.hook
		b.hook = func(c *call) bool { return earlier != nil && earlier(c) || hook(b, c) }
	}
}

func hiding(hides func(c *call, e entry, newer int) bool) func(*board) {
	return func(b *board) {
		b.hides = func(c *call, i int) bool { return hides(c, b.entries[i], len(b.entries)-1-i) }
	}
}

func inFault(name string, status int, text string) func(*board) {
	return hooked(func(_ *board, c *call) bool { return c.isInFault && c.name == name && c.say(status, text, nil) })
}

func expiring(after time.Duration) func(*board) {
	return hiding(func(c *call, e entry, _ int) bool { return c.now-e.written > after })
}

func denying(isAssumed bool) func(*board) {
	return hooked(func(b *board, c *call) bool {
		isDenied := c.isInFault && c.name == "post" && b.perform(c) && c.say(409, "deposed", new(histories.Refusal))
		c.answer.IsAssumed = isAssumed
		return isDenied
	})
}

func named(b *board)        { b.post.ShownBy = "list" }
func fresh(b *board)        { b.list.Freshness = requests.Fresh }
func clockChanges(b *board) { b.Env.Observer.NoteFault(&histories.Fault{Name: "clock"}) }

// needsOpen lets a post have no effect unless two other changes have preceded it.
func needsOpen(b *board) {
	b.others = append(b.others, requests.Request{Name: "create"}, requests.Request{Name: "open"})
	had := make(map[string]bool)
	b.hook = func(c *call) bool {
		if c.name == "open" && !had["create"+c.key] {
			return c.say(0, "", histories.Definite(requests.ErrNotKept))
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
	followersSay200 = hooked(func(_ *board, c *call) bool { return c.node != "n2" && c.say(200, "not the leader", nil) })
)

// begin returns the check, whose clients run the workload of the case.
func begin(c *probetest.Cluster) *Check {
	check := &Check{Env: c.Env, Members: members.New(c.Env)}
	workload := c.Env.Workload
	c.Env.Clients = 3
	c.UseRegisters(1, check.Registers.Observe)
	c.Env.Workload = workload
	c.Env.Loop.Generator = load.Pace{Rate: 20}.Of(workload.NewGenerator(1, 3))
	c.Checkers = workload.Checkers(checkers.Limits{})
	return check
}

func conclude(c *probetest.Cluster) {
	if len(pairs.Events(c.History.Events(), pairs.Suspected)) > 0 {
		c.Checkers = append(c.Checkers, pairs.Registers{})
	}
	for _, e := range pairs.Events(c.History.Events(), pairs.Remark, pairs.Caveat, pairs.Unjudged, pairs.Stale, pairs.Full, pairs.Alone) {
		c.Env.Note("%s", e.Error)
	}
}

// runWorkload lets the clients work from the second 10 to the second 20.
func runWorkload(ctx context.Context, c *probetest.Cluster) {
	check := begin(c)
	check.Prepare(ctx)
	check.RecordPairs()
	c.Env.Sleep(ctx, 10*time.Second-c.Env.Clock.Now())
	working, cancel := c.Env.Clock.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	_, err := c.Env.Loop.Start(working).Await(ctx)
	// Like a script, this reads the writes that have failed too.
	callers := c.Env.Loop.NewCallers()
	for _, s := range check.Registers.where(func(s state) bool { return s.isDenied }) {
		(&audit{client: check.newClient()}).readOn(ctx, callers, c.Env.Nodes[1:2], s.number)
	}
	c.Env.NoteError(ctx, "the test failed", errors.Join(err, c.Env.Requests.DemandWrite(ctx, c.Env.Nodes, 0)))
	check.Run(ctx)
	conclude(c)
}

func TestALostChangeIsAViolation(t *testing.T) {
	const lost = "invalid .*lost.*the write is the change post"
	probetest.Test(t, runWorkload, map[string]probetest.Case{
		"all nodes lose changes":            with(lost, loses),
		"the change needs earlier ones":     with(lost+".*after create and open", needsOpen, loses),
		"only a few keys exist":             with(lost, fixedKeys, loses),
		"values also expire, but later":     with(lost, expiring(time.Minute), loses),
		"a missing key is an error":         with(lost, absenceIsError, loses),
		"followers reject with 200":         with("invalid", followersSay200, loses),
		"a named pair under a clock fault":  with(lost, named, clockChanges, loses),
		"a named pair expires":              with(lost, named, expiring(8*time.Second)),
		"a fresh read lags":                 with("invalid .*returned", fresh, lags),
		"the file's own rule denies a post": with("invalid .*fail", named, denying(false)),
		"a fault loses everything": with(lost, hiding(func(c *call, e entry, _ int) bool {
			return c.now > 15*time.Second && e.written < 15*time.Second
		})),
		"a named pair drops all later changes": with(lost, named, hooked(func(_ *board, c *call) bool {
			return c.name == "post" && c.now > 15*time.Second && c.say(200, "done", nil)
		})),
		"one node loses changes": with("invalid .*n3", hiding(func(c *call, e entry, _ int) bool {
			return c.node == "n3" && e.written/(3*time.Second) == 5
		})),
	})
}

func TestNoHabitIsAccused(t *testing.T) {
	const disappear = "valid .*without `shown-by: list`, missing values of the change post .*disappear without faults"
	probetest.Test(t, runWorkload, map[string]probetest.Case{
		"no habit":                         with(`valid .*showed [1-9]\d+ of .*1 pair: the read list shows the change post$`),
		"values expire":                    with(disappear, expiring(8*time.Second)),
		"a fresh read of expiring values":  with(disappear, fresh, expiring(2*time.Second)),
		"a clock fault":                    with("unknown .*changed a clock.*`shown-by: list`", clockChanges, loses),
		"a clock fault without a loss":     with("valid .*showed [1-9]", clockChanges),
		"a clock fault lets values expire": with(disappear, clockChanges, loses, expiring(50*time.Second)),
		"a read lags":                      with("valid .*without `fresh: true`", lags),
		"a change fails with 200":          with("valid .*unusual answer: timeout", inFault("post", 200, "timeout")),
		"a named change gets 202":          with("valid", named, inFault("post", 202, "done")),
		"a fresh read fails with 200":      with("valid", fresh, inFault("list", 200, `{"error":"no leader"}`)),
		"a fresh read fails with 409":      with("valid", fresh, inFault("list", 409, "")),
		"followers reject with 200":        with("valid .*showed [1-9]", fresh, followersSay200),
		"409 after the effect":             with("valid .*although it was rejected", named, denying(true)),
		"a read renews a value": with(disappear, hiding(func(c *call, e entry, _ int) bool {
			return c.now-e.asked > 7*time.Second
		})),
		"all values expire together": with(disappear, hiding(func(c *call, e entry, _ int) bool {
			return c.now/(18*time.Second) != e.written/(18*time.Second)
		})),
		"only the latest are shown": with(disappear, hiding(func(_ *call, _ entry, newer int) bool { return newer > 100 })),
		"only the first are shown": with("valid .*does not show a new value", func(b *board) {
			b.hides = func(_ *call, position int) bool { return position > 100 }
		}),
		"a retry publishes values late": with("valid .*appeared later", hiding(func(c *call, e entry, _ int) bool {
			return e.written/time.Second == 15 && c.now < 45*time.Second
		})),
		"an index is rebuilt after a fault": with("valid .*appeared later", hiding(func(c *call, e entry, _ int) bool {
			return e.written < 15*time.Second && c.now > 15*time.Second && c.now < 35*time.Second
		})),
		"canceled posts stay in another read": with("valid .*another read still shows", func(b *board) {
			b.others = append(b.others, requests.Request{Name: "ledger", IsRead: true})
		}, hiding(func(c *call, e entry, _ int) bool { return c.name == "list" && e.written/time.Second == 15 })),
		"a node never catches up": with("valid .*showed [1-9]", hiding(func(c *call, e entry, _ int) bool {
			return c.node == "n3" && e.written > 15*time.Second
		})),
		"the board becomes full": with("valid .*accepts no further value", hooked(func(b *board, c *call) bool {
			return c.name == "post" && len(b.entries) > 50 && c.say(503, "full", answers.Error{Text: "full"})
		})),
	})
}

func TestWithoutAPairTheVerdictSaysWhatToAdd(t *testing.T) {
	const none = "unknown lost changes would not be noticed: add a read"
	probetest.Test(t, runWorkload, map[string]probetest.Case{
		"the file rules it out": with(none, loses, func(b *board) { b.post.ShownBy = requests.NoRead }),
		"the field is ignored":  with(none, loses, func(b *board) { b.list.Ignore = []string{"posts"} }),
		"the read consumes":     with(none+".*twice", hiding(func(_ *call, e entry, _ int) bool { return e.reads > 0 })),
		"five are shown":        with(none+".*at the same time", hiding(func(_ *call, _ entry, newer int) bool { return newer >= 5 })),
		"changes are only accepted": with(none+".*202", hooked(func(b *board, c *call) bool {
			return c.name == "post" && b.perform(c) && c.say(202, "", nil)
		})),
		"a named pair is wrong": with("unknown the change tag has `shown-by: list`", func(b *board) {
			b.others = append(b.others, requests.Request{Name: "tag", UsesValue: true, ShownBy: "list"})
		}),
	})
}

func TestALeaderWithoutFollowersMustNotAcknowledgeWhatItThenLoses(t *testing.T) {
	alone := func(text string) func(*board) {
		return hooked(func(_ *board, c *call) bool { return c.err != nil && c.name == "post" && c.say(200, text, nil) })
	}
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		check := begin(c)
		c.Checkers = nil
		c.Env.Workload = application.New(c.Env.Workload.(*pairs.Workload).Requests, 1)
		c.Env.Failovers = []string{faultspec.ProbePause, faultspec.ProbeKill}
		check.AtLoneLeader(ctx)
		conclude(c)
	}, map[string]probetest.Case{
		"it waits":                 with("nothing.*1 pair.*--workload pairs"),
		"it reports an error":      with("nothing", alone("timeout")),
		"it answers at once":       with("invalid .*lost.*while all other nodes were killed", alone("done")),
		"a clock was wrong before": with("invalid .*lost", clockChanges, alone("done")),
		"no change has a value":    with("nothing.*would not be noticed", func(b *board) { b.post.UsesValue = false }),
	})
}
