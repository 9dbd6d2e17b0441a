package simulation

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// swapless is a store that only reads and writes.
type swapless struct {
	Server
	readWriter
}

// misdeclared has a compare-and-swap that the workload cannot call.
type misdeclared struct{ swapless }

func (misdeclared) CompareAndSwap(string) {}

// leaderless is a store whose nodes all campaign in vain.
type leaderless struct{ Server }

func (leaderless) Get(context.Context, string) (histories.Reply, error) {
	return histories.Reply{}, &histories.NotLeader{}
}

func (l leaderless) Put(ctx context.Context, key string, _ int64) (histories.Reply, error) {
	return l.Get(ctx, key)
}

func (leaderless) Status() histories.Status { return histories.Status{Role: "candidate", Term: 9} }

// wrongSetups change the correct store for TestBehaviour.
var wrongSetups = map[string]func(Server) Server{
	"unfit":      func(s Server) Server { return struct{ Server }{s} },
	"leaderless": func(s Server) Server { return leaderless{s} },
}

func TestAServerNeedsNoCompareAndSwap(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*store) Server
		swaps  bool
		want   checkers.Verdict
	}{
		"with one":    {func(s *store) Server { return s }, true, checkers.Valid},
		"without one": {func(s *store) Server { return swapless{s, s} }, false, checkers.Valid},
		"a wrong one": {func(s *store) Server { return misdeclared{swapless{s, s}} }, false, ""},
	} {
		plan := brief(t, power)
		one := play(t, plan, 1, func(n *Node) (Server, error) {
			server, err := open("")(n)
			return c.change(server.(*store)), err
		})
		swaps := slices.ContainsFunc(one.History, func(e histories.Event) bool { return e.F == "cas" })
		if v := decide(t, plan, one); v.Verdict != c.want || swaps != c.swaps {
			t.Errorf("%s: %s; compare-and-swaps: %t", name, v, swaps)
		}
	}
}

func TestAWrongSetupEndsTheChecklistOnce(t *testing.T) {
	// Without the go command, a build with the hooks would be reported as impossible.
	unfit := behave(t, os.Args[0], "unfit", false, "needs get and put", overlayVariable+"=1", "PATH=")
	leaderless := behave(t, os.Args[0], "leaderless", false,
		"no rule was tested.*elect no leader: n1 is a candidate in term 9, n2 is")
	for _, out := range []string{unfit, leaderless} {
		if strings.Count(out, "=== RUN") > 2 || strings.Contains(out, "runs without the hooks for virtual time") {
			t.Error(out)
		}
	}
}

func TestASingleNodeIsTestedOnlyOnRequest(t *testing.T) {
	for _, asked := range []int{0, 1} {
		for _, test := range testsOf(t, runnerOf(t, Plan{Explore: true, Nodes: asked}), 100) {
			if (test.Plan.Nodes == 1) != (asked == 1) {
				t.Fatalf("Nodes is %d, and seed %d has %d", asked, test.Plan.Seed, test.Plan.Nodes)
			}
		}
	}
}
