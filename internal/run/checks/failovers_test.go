package checks

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/internal/workloads/application"
	"github.com/capsize-raft/capsize/systems"
)

// applicationClient turns the registers of the fake into an application with the requests "set" and "get".
type applicationClient struct{ systems.KV }

func (a applicationClient) Send(ctx context.Context, name, key string, value int64) (declared.Answer, error) {
	if name == "set" {
		_, err := a.Put(ctx, key, value)
		return declared.Answer{Found: true, Data: []byte("{}")}, err
	}
	reply, err := a.Get(ctx, key)
	stored, found := reply.Value.Int()
	return declared.Answer{Found: found, Data: fmt.Appendf(nil, `{"value":%d}`, stored)}, err
}

func compareApplication(ctx context.Context, c *probetest.Cluster) {
	c.Env.Adapter = simulated.Adapter(func(node string) systems.KV { return applicationClient{c.Client(node)} })
	c.Env.Workload = application.New([]declared.Request{{Name: "set"}, {Name: "get", IsRead: true, UsesKey: true}}, 2)
	c.Env.Failovers = []string{faultspec.ProbePause, faultspec.ProbeKill}
	c.Checkers = c.Env.Workload.Checkers(checkers.Limits{})[:1]
	Failovers{Env: c.Env, Members: members.New(c.Env)}.Run(ctx)
	for _, e := range evidence.Observations(c.History.Events(), evidence.AnswersEvent, evidence.AnswersUntested) {
		c.Env.Say("%s", e.Error)
	}
}

func TestAStepIsAccusedOnlyIfItChangesAnAnswer(t *testing.T) {
	probetest.Test(t, compareApplication, map[string]probetest.Case{
		"a correct application": {Want: "valid"},
		"no status names the leader": {Want: "valid .*the leader is not known", Setup: func(c *probetest.Cluster) {
			c.Env.Can.Status = nil
		}},
		"each node is down for its upgrade": {Want: "valid .*(.down: true){3}", Setup: func(c *probetest.Cluster) {
			c.Env.Upgrade = func(node string) { c.Env.Say("down: %t", c.Nodes[node].Killed) }
		}},
		"an upgrade loses the state": {
			Want: "invalid .*after all nodes were upgraded",
			Setup: func(c *probetest.Cluster) {
				c.Env.Upgrade = func(string) { clear(c.Values) }
			},
		},
		"a restart loses the state": {
			Want: "invalid .*after all nodes had restarted",
			Setup: func(c *probetest.Cluster) {
				c.OnEvent = func() {
					if len(c.Where((*probetest.Node).IsAbsent)) == 3 {
						clear(c.Values)
					}
				}
			},
		},
	})
}

func TestTheComparisonSaysIfNoNodeCouldMissChanges(t *testing.T) {
	for nodes, want := range map[int]bool{2: true, 3: false} {
		synctest.Test(t, func(t *testing.T) {
			c := probetest.New()
			c.Env.Copies = nodes
			compareApplication(t.Context(), c)
			if got := c.Result(); strings.Contains(got, "not compared on a node that had missed changes") != want {
				t.Errorf("with %d copies: %s", nodes, got)
			}
		})
	}
}
