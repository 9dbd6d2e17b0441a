package disturb

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// customLog is a fault that records what happens to it. The names of the nodes say how they behave.
type customLog struct {
	mu     sync.Mutex
	events []string
}

func (l *customLog) add(event string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, event)
}

func (l *customLog) procedure() schedule.Procedure {
	healsFrom := time.Now().Add(3 * time.Second)
	fault := func(
		_ context.Context, _ clusters.Cluster, node string, deposit func([]clusters.Action) error,
	) (func(context.Context) error, error) {
		heal := func(context.Context) error {
			if node == "stuck" || node == "restarting" && time.Now().Before(healsFrom) {
				return errors.New("refused")
			}
			l.add("heal " + node)
			return nil
		}
		_ = deposit(make([]clusters.Action, 1))
		switch node {
		case "down":
			return nil, errors.New("not sent")
		case "paused":
			return heal, errors.New("no answer")
		}
		l.add("inject " + node)
		return heal, nil
	}
	env := probetest.New().Env
	env.Can.Faults = map[string]systems.Fault{"mine": fault}
	return CustomProcedure(env, func(_ context.Context, node, _ string, actions []clusters.Action) error {
		if actions == nil {
			l.add("withdraw " + node)
		}
		return nil
	})
}

func customStep(id int, nodes ...string) schedule.Planned {
	return schedule.Planned{ID: id, Params: schedule.Params{"name": "mine"}, Nodes: nodes}
}

func TestACustomFaultIsHealedUnlessItCertainlyHadNoEffect(t *testing.T) {
	for nodes, c := range map[string]struct {
		injects, heals bool
		events         []string // sorted
	}{
		"restarting": {true, true, []string{"heal restarting", "inject restarting", "withdraw restarting"}},
		"up down":    {true, true, []string{"heal up", "inject up", "withdraw down", "withdraw up"}},
		"down":       {false, true, []string{"withdraw down"}},
		"paused":     {false, true, []string{"heal paused", "heal paused", "withdraw paused"}},
		"stuck":      {true, false, []string{"inject stuck"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log customLog
			p, step := log.procedure(), customStep(1, strings.Fields(nodes)...)
			ctx, cancel := context.WithTimeout(t.Context(), p.Limit)
			defer cancel()
			_, injectErr := p.Inject(ctx, step)
			_, healErr := p.Heal(ctx, step)
			slices.Sort(log.events)
			if (injectErr == nil) != c.injects || (healErr == nil) != c.heals || !slices.Equal(log.events, c.events) {
				t.Errorf("%s: inject: %v; heal: %v; %q", nodes, injectErr, healErr, log.events)
			}
		})
	}
}

func TestStepsThatOverlapShareOneInjection(t *testing.T) {
	var log customLog
	p := log.procedure()
	for i, do := range []func(context.Context, schedule.Planned) ([]string, error){p.Inject, p.Inject, p.Heal, p.Heal} {
		if _, err := do(t.Context(), customStep(1+i%2, "up")); err != nil {
			t.Fatal(err)
		}
		log.add("|")
	}
	if got := strings.Join(log.events, " "); got != "inject up | | | heal up withdraw up |" {
		t.Error(got)
	}
}
