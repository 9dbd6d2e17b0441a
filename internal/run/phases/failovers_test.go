package phases

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/requests"
	"github.com/capsize-raft/capsize/internal/run/application"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/systems"
)

// modelApplication is a [model] with the requests "set" and "get".
type modelApplication struct {
	*model
	values   map[string]int64
	upgraded map[string]bool
}

type applicationClient struct {
	modelClient
	app *modelApplication
}

func (a *modelApplication) Open(_ clusters.Cluster, node string) (systems.KV, error) {
	return applicationClient{modelClient{model: a.model, node: node}, a}, nil
}

func (c applicationClient) Send(_ context.Context, name, key string, value int64) (requests.Answer, error) {
	time.Sleep(time.Millisecond)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.leader == "" || c.nodes[c.node].absent() {
		return requests.Answer{}, errNoQuorum
	}
	if name == "set" {
		c.app.values[key] = value
	}
	stored, found := c.app.values[key]
	return requests.Answer{Found: found, Data: fmt.Appendf(nil, `{"value":%d}`, stored)}, nil
}

func (a *modelApplication) upgrade(node string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.upgraded[node] = a.nodes[node].killed // a running node would stay in its release
	if a.bug == "an upgrade loses the state" {
		clear(a.values)
	}
}

// compareModel compares the answers of a model across all steps, and returns the result and its notes.
func compareModel(t *testing.T, bug string, nodes ...string) (result checkers.Result, notes string) {
	synctest.Test(t, func(t *testing.T) {
		m := &model{bug: bug, nodes: make(map[string]*modelNode)}
		for _, node := range nodes {
			m.nodes[node] = new(modelNode)
		}
		a := &modelApplication{model: m, values: make(map[string]int64), upgraded: make(map[string]bool)}
		r := newTestRun(System{Adapter: a})
		m.run = r
		r.Nodes = nodes
		r.Workload = application.New([]requests.Request{{Name: "set"}, {Name: "get", IsRead: true, UsesKey: true}}, 2)
		r.Cluster = NewSimulated(r.History.(*Memory), m.controls())
		r.Failovers = []string{faultspec.ProbePause, faultspec.ProbeKill}
		r.ServeWithin = 4 * time.Second
		r.OpTimeout = time.Second
		r.Upgrade = a.upgrade
		m.change(func() {})

		r.compareAnswers(t.Context())
		for _, node := range nodes {
			if !a.upgraded[node] || m.nodes[node].absent() {
				t.Errorf("%q: %s does not run in the new release", bug, node)
			}
		}
		events := eventsOf(r)
		result = checkers.JudgeAll(t.Context(), &checkers.Run{History: events}, r.Workload.Checkers(checkers.Limits{}))[0]
		for _, e := range evidence.Observations(events, evidence.AnswersEvent, evidence.AnswersUntested) {
			notes += e.Error + "\n"
		}
	})
	return result, notes
}

func TestAnUpgradeIsAccusedOnlyIfItChangesAnAnswer(t *testing.T) {
	if result, _ := compareModel(t, "", "n1", "n2", "n3"); result.Verdict != checkers.Valid {
		t.Errorf("a correct upgrade: %+v", result)
	}
	result, _ := compareModel(t, "an upgrade loses the state", "n1", "n2", "n3")
	if result.Verdict != checkers.Invalid || result.Title != afterUpgrade.Title {
		t.Errorf("an upgrade that loses the state: %+v", result)
	}
}

func TestTheComparisonSaysIfNoNodeCouldMissChanges(t *testing.T) {
	for nodes, want := range map[string]bool{"n1 n2": true, "n1 n2 n3": false} {
		_, notes := compareModel(t, "", strings.Fields(nodes)...)
		if strings.Contains(notes, "not compared on a node that had missed changes") != want {
			t.Errorf("the notes of %s are:\n%s", nodes, notes)
		}
	}
}
