// Package probetest has the fake cluster against which the checks are tested.
//
// The fake is correct until a test gives it a bug or a harmless habit through one of its hooks. It lives in memory and
// in virtual time, so a check that waits for minutes is tested in milliseconds.
package probetest

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// Case is one behavior of the cluster, with the result that a check must have for it.
type Case struct {
	// Setup gives the cluster its behavior. If it is nil, the cluster is correct.
	Setup func(*Cluster)
	// Want is a regular expression that must match from the beginning of [Cluster.Result].
	Want string
}

// Test runs a check against a new cluster for each case.
func Test(t *testing.T, check func(context.Context, *Cluster), cases map[string]Case) {
	TestSeeds(t, 1, check, cases)
}

// TestSeeds is like [Test] for a check that makes random choices. An accusation must occur with at least one seed, and
// any other result with all of them.
func TestSeeds(t *testing.T, seeds uint64, check func(context.Context, *Cluster), cases map[string]Case) {
	for name, test := range cases {
		want := regexp.MustCompile("(?s)^(" + test.Want + ")")
		var got string
		for seed := range seeds {
			synctest.Test(t, func(t *testing.T) {
				c := New()
				c.Env.Seed = seed
				if test.Setup != nil {
					test.Setup(c)
				}
				check(t.Context(), c)
				got = c.Result()
			})
			if want.MatchString(got) == strings.HasPrefix(test.Want, "invalid") {
				break
			}
		}
		if !want.MatchString(got) {
			t.Errorf("%s: got %q, want %q", name, got, test.Want)
		}
	}
}

// Result returns the verdict on the history, or "nothing" if no checker applies. The summaries of the checkers with
// that verdict follow, and then what the check has said and noted.
func (c *Cluster) Result() string {
	events := c.History.Events()
	judges := slices.Concat(c.Checkers, service.Probes(events), service.EmergencyProbes(events))
	if setAside := pairs.SetAsideIn(events, c.Controls); len(setAside) > 0 {
		judges = append(judges, aside.Checker(setAside))
	}
	if len(judges) == 0 {
		return "nothing" + c.said
	}
	run := &checkers.Run{Nodes: c.Env.Nodes, History: events}
	run.Doubts = grounds.DoubtOf(judges, run)
	results := judging.JudgeAll(context.Background(), run, judges)
	verdict := judging.Overall(results)
	results = lists.Filter(results, func(r checkers.Result) bool { return r.Verdict == verdict })
	return string(verdict) + " " + lists.Join(results, "; ", func(r checkers.Result) string { return r.Summary }) + c.said
}
