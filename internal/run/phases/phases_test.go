package phases

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/run/checks/finalreads"
	"github.com/capsize-raft/capsize/internal/run/observer"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// blindConfig returns the configuration of the fake as a system that has no status and makes no promises.
func blindConfig(c *probetest.Cluster) probe.Config {
	config := c.Env.Config
	config.Can = systems.Capabilities{}
	config.ServeWithin = 0
	config.ProbeFaults = nil
	config.Observer = observer.New(c.History, "")
	return config
}

// faultless is a cluster without a schedule.
type faultless struct{ *probetest.Cluster }

func (faultless) Inject(ctx context.Context) (context.Context, func() error) {
	return ctx, func() error { return nil }
}

func (faultless) Heal(context.Context) (bool, error) { return true, nil }

// Each of these bugs disappears at the next write or election, so it is found only if the checks are in the right
// order.
func TestNoCheckRepairsWhatALaterOneLooksFor(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.UseRegisters(20)
		c.Env.End = 5 * time.Second
		c.Env.Generator = load.Paced(&plans.Plan{Rate: 20}, c.Env.Generator)
		c.Env.ProbeEachNode = true
		if err := New(c.Env.Config, faultless{c}).Test(ctx); err != nil {
			t.Error(err)
		}
	}, map[string]probetest.Case{
		"a correct cluster": {Want: "valid .*served after its restart"},
		"n3 is behind until the next write": {
			Want: "invalid the node n3 does not catch up in an idle cluster",
			Setup: func(c *probetest.Cluster) {
				c.OnState = func(node string, state *histories.State) {
					if node == "n3" && c.Values[keyscan.ReadyKey] == "" {
						state.At = 1
					}
				}
			},
		},
		"a key is stuck until the next election": {
			Want: "invalid a key accepts no write",
			Setup: func(c *probetest.Cluster) {
				c.Env.ProbeFaults = nil
				c.Fail(probetest.ErrHang, func(r *probetest.Request) bool {
					return r.Kind == "put" && r.Key == "k1" && c.Values["k1"] != "" && c.Term == 1
				})
			},
		},
	})
}

func TestTheCauseOfAKnownBugDoesNotHideALostWrite(t *testing.T) {
	const causeAt = time.Second
	// No read is answered before the cause, and n3 answers nothing after it.
	readsOnlyAtTheEnd := func(isLost bool, model consistency.Model) func(*probetest.Cluster) {
		return func(c *probetest.Cluster) {
			c.Env.Consistency = model
			c.OnRequest = func(r *probetest.Request) error {
				hasEnded := c.History.Elapsed() >= causeAt
				if hasEnded && r.Node == "n3" {
					return probetest.ErrHang
				}
				if r.Kind == "get" && !hasEnded {
					return errFollower
				}
				r.IsIgnored = isLost && r.Kind == "get"
				return nil
			}
		}
	}
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.UseRegisters(100)
		c.Env.End = time.Minute
		c.Env.Generator = load.Paced(&plans.Plan{Rate: 20}, c.Env.Generator)
		c.Env.Known = known.List{{Kind: known.Outage, Cause: "bug"}}
		r := New(blindConfig(c), faultless{c})
		time.AfterFunc(causeAt, func() { r.Logged("n3", "[capsize: the cause of the open bug bug ends the test]", false, 0) })
		if err := r.Test(ctx); err != nil || c.History.Elapsed() > 3*knownCauseLimit {
			t.Errorf("the test has ended after %s: %v", c.History.Elapsed(), err)
		}
	}, map[string]probetest.Case{
		"the other nodes have the writes": {Want: "valid", Setup: readsOnlyAtTheEnd(false, consistency.Linearizable)},
		"they have lost them":             {Want: "invalid", Setup: readsOnlyAtTheEnd(true, consistency.Linearizable)},
		"their reads may be stale":        {Want: "unknown nothing to check", Setup: readsOnlyAtTheEnd(true, consistency.Sequential)},
	})
}

func TestANodeThatFailsIsNoFollowerIfAnotherFollowerServes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := probetest.New()
		c.Fail(errFollower, func(r *probetest.Request) bool { return r.Node == "n3" })
		if err := New(blindConfig(c), c).Starter.Start(t.Context(), c); err == nil {
			t.Error("the start has succeeded")
		}
	})
}

func TestTheClientsFindTheLeaderAmongFollowersWithAmbiguousErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := probetest.New()
		c.UseRegisters(20)
		c.Fail(answers.Error{Text: "500 no"}, func(r *probetest.Request) bool { return r.Kind == "put" && r.Node != c.Leader })
		r := New(blindConfig(c), c)
		err := errors.Join(r.Starter.Start(t.Context(), c), r.prepare(t.Context()))
		if err != nil || r.Env.Leader() != "n1" {
			t.Fatalf("the leader is %q: %v", r.Env.Leader(), err)
		}
		time.Sleep(time.Second)
		c.Elect("n3")
		var got []string
		for range 4 {
			answer := r.Env.Loop.Open("n1", false).Perform(t.Context(), workloads.Op{F: "write", Value: histories.Int(1)})
			got = append(got, answer.Node+" "+histories.Outcome(answer.Err).String())
		}
		if strings.Join(got, ", ") != "n1 info, n2 info, n3 ok, n3 ok" || r.Env.Leader() != "n3" {
			t.Errorf("%q, and the leader is %q", got, r.Env.Leader())
		}
	})
}

// slowPrograms makes each client take 8 s to start. The followers name the leader n1, which loses a number of requests
// before it serves.
func slowPrograms(lost int) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		c.Env.Can = systems.Capabilities{ClientPrograms: true}
		c.Env.Adapter = simulated.Adapter(func(node string) systems.KV {
			time.Sleep(8 * time.Second)
			return c.Client(node)
		})
		c.OnRequest = func(r *probetest.Request) error {
			if r.Node != "n1" {
				return errRedirect
			}
			lost--
			if lost >= 0 {
				return probetest.ErrHang
			}
			return nil
		}
	}
}

// oneFinalRead is a generator with only a final read.
type oneFinalRead struct{ workloads.Generator }

func (oneFinalRead) Final() []workloads.Op { return []workloads.Op{{F: "read", Key: "k", Final: true}} }

func TestSlowClientProgramsNeitherCauseNorHideAFailure(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.UseRegisters(20)
		c.Env.Loop.Generator = oneFinalRead{}
		c.Checkers = []checkers.Checker{&service.Liveness{Bound: c.Env.RecoveryLimit}}
		if !(&finalreads.Check{Env: c.Env}).Run(ctx) {
			t.Error("the final reads were abandoned")
		}
	}, map[string]probetest.Case{
		"no read is lost":    {Want: "valid", Setup: slowPrograms(0)},
		"six reads are lost": {Want: "valid", Setup: slowPrograms(6)},
		"all reads are lost": {Want: "invalid", Setup: slowPrograms(1000)},
	})
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.Demands.Write(ctx, probe.WriteHealed, "", c.Env.Nodes)
	}, map[string]probetest.Case{
		"three writes are lost": {Want: "valid", Setup: slowPrograms(3)},
		"all writes are lost":   {Want: "invalid", Setup: slowPrograms(1000)},
	})
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.Say("started: %t", New(c.Env.Config, c).Starter.Start(ctx, c) == nil)
	}, map[string]probetest.Case{
		"three requests of the start are lost": {Want: ".*started: true", Setup: slowPrograms(3)},
		"all requests of the start are lost":   {Want: ".*started: false", Setup: slowPrograms(1000)},
	})
}
