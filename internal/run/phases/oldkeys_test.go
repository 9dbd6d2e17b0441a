package phases

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// agingStore has registers, and one bug or habit that concerns its first key.
type agingStore struct {
	habit string
	run   *Run

	mu     sync.Mutex
	values map[string]histories.Value
}

type agingClient struct {
	*agingStore
	node string
}

func (agingClient) Ready(context.Context, string) error { return nil }
func (agingClient) Close() error                        { return nil }

func (c agingClient) Perform(ctx context.Context, op workloads.Op) clientloop.Answer {
	answer := clientloop.Answer{Node: c.node}
	sinceEnd := c.run.History.Elapsed() - c.run.End
	c.mu.Lock()
	_, exists := c.values[op.Key]
	c.mu.Unlock()
	isOld := op.Key == "k1" && exists
	latency := time.Millisecond
	switch {
	case c.habit == "slow reads" && op.Final:
		latency = 900 * time.Millisecond
	case !isOld:
	case c.habit == "unreadable" && op.Final:
		answer.Err = errors.New("bad block")
	case op.Final && (c.habit == "lost" || c.habit == "lost on n3" && c.node == "n3"):
		op.Key = "none"
	case op.F == register.Read:
	case c.habit == "stuck", c.habit == "read-only", c.habit == "locked for a while" && sinceEnd < 9*time.Second,
		c.habit == "served by n2" && (sinceEnd < 0 || c.node != "n2"):
		latency = time.Hour
	case c.habit == "slow writes":
		latency = 5 * time.Second
	}
	if !clock.Sleep(ctx, c.run.Clock, latency) {
		answer.Err = ctx.Err()
		return answer
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if op.F == register.Write {
		c.values[op.Key] = op.Value
	} else {
		answer.Reply.Value = c.values[op.Key]
	}
	return answer
}

func TestTheEndOfARunReturnsToTheKeysThatWereReplaced(t *testing.T) {
	const accepted = "each key whose last updates had failed accepted one"
	for habit, c := range map[string]struct {
		violated string // the checker
		says     string
	}{
		"none":               {"", `covered 50 of 50 keys`},
		"many keys":          {"", `note: the final reads covered 200\d of 2\d\d\d keys`},
		"slow reads":         {"", `note: the final reads covered 1\d of 50 keys`},
		"slow writes":        {"", accepted},
		"locked for a while": {"", accepted},
		"served by n2":       {"", accepted},
		"read-only":          {"", "accepts no other write either"},
		"lost":               {"linearizability", "k1"},
		"lost on n3":         {"linearizability", "n3"},
		"unreadable":         {"progress", `(?s)covered 49 of 50 keys.*each read of k1 failed.*bad block`},
		"stuck":              {"writes-after-healing", "each write of k1 failed"},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newAgingRun(t, habit)
			var said strings.Builder
			r.Say = func(format string, args ...any) { fmt.Fprintf(&said, format+"\n", args...) }
			r.Note = func(format string, args ...any) { r.Say("note: "+format, args...) }
			if err := r.runClients(t.Context(), t.Context(), r.loop); err != nil {
				t.Fatal(err)
			}
			if _, err := r.readFinal(t.Context(), r.loop, r.RecoveryLimit); err != nil {
				t.Fatal(err)
			}
			r.revisitKeys(t.Context(), true)

			violated := ""
			for _, checker := range append(checkers.Probes(eventsOf(r)), r.Workload.Checkers(checkers.Limits{})[0]) {
				result := checker.Check(t.Context(), &checkers.Run{Nodes: r.Nodes, History: eventsOf(r)})
				r.Say("%s", result.Summary)
				if result.Verdict != checkers.Valid {
					violated += checker.Name()
				}
			}
			if violated != c.violated || !regexp.MustCompile(c.says).MatchString(said.String()) {
				t.Errorf("%s: %q is violated, want %q and %q in:\n%s", habit, violated, c.violated, c.says, &said)
			}
		})
	}
}

func newAgingRun(t *testing.T, habit string) *Run {
	r := newToyRun(habit)
	r.End = 999500 * time.Microsecond
	options := register.Options{Keys: 1, OpsPerKey: 20, Reads: 1, Writes: 9}
	if habit == "many keys" {
		r.End = 3 * time.Second
		options.OpsPerKey = 1
	}
	workload, err := register.New(options)
	if err != nil {
		t.Fatal(err)
	}
	store := &agingStore{habit: habit, run: r, values: make(map[string]histories.Value)}
	r.Workload = workload
	r.Generator = workload.NewGenerator(1, 1)
	r.Client = func(home string, _ bool) clientloop.Client { return agingClient{store, home} }
	r.Clients = 1
	r.OpTimeout = 100 * time.Millisecond
	r.MinFinalTimeout = time.Second
	r.Backoff = clientloop.DefaultBackoff
	r.loop = r.newLoop()
	return r
}
