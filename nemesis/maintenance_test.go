package nemesis

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/internal/nemesis/maintenance"
)

func TestNodesAreMaintainedUnlessTheyAreDown(t *testing.T) {
	fault := requestedFault("maintain")
	planned := Planned{Nodes: []string{"n1", "n2"}, Params: fault.About().WithDefaults(map[string]string{"pause": "1ms"})}
	asked := make(chan string, 1000)
	broken := ""
	maintain := func(_ context.Context, node string) error {
		asked <- node
		if node == broken || broken == "all" {
			return errors.New("no answer")
		}
		return nil
	}
	e := newInjector(Config{Nodes: fiveNodes, Maintenance: maintenance.Actions{"": maintain}}, nil)
	if _, err := fault.Inject(t.Context(), e, planned); err != nil || len(asked) != 2 {
		t.Errorf("%d were asked: %v", len(asked), err)
	}
	broken = "n1"
	if _, err := fault.Inject(t.Context(), e, planned); err == nil {
		t.Error("a node that runs and does not answer is maintained")
	}
	down := func(node string) {
		process := e.processes.Lock(node)
		process.MarkEnded(7, false)
		process.Unlock()
	}
	down("n1")
	if _, err := fault.Inject(t.Context(), e, planned); err != nil {
		t.Errorf("one is down: %v", err)
	}
	down("n2")
	broken = "all"
	if _, err := fault.Inject(t.Context(), e, planned); err == nil {
		t.Error("it landed on nobody")
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		before := len(asked)
		if lines, err := fault.Sustain(ctx, e, planned); err != nil || len(lines) != 1 || len(asked) < before+2 {
			t.Errorf("%v after %d more: %v", lines, len(asked)-before, err)
		}
	})
	if _, err := fault.Inject(t.Context(), newInjector(Config{Nodes: fiveNodes}, nil), planned); err == nil {
		t.Error("a system without such an interface is maintained")
	}
}

// requestedFault returns a fault that has a procedure.
func requestedFault(name string) requested { return faultOf(Planned{Fault: name}).(requested) }

func TestAStepPerformsTheActionThatItNames(t *testing.T) {
	var done []string
	action := func(name string) func(context.Context, string) error {
		return func(context.Context, string) error {
			done = append(done, name)
			return nil
		}
	}
	actions := map[string]func(context.Context, string) error{"a": action("a"), "b": action("b")}
	injector := newInjector(Config{Nodes: fiveNodes, Maintenance: actions}, nil)
	for name, want := range map[string]string{"": "a b", "b": "b", "c": ""} {
		done = nil
		planned := Planned{Nodes: []string{"n1"}, Params: map[string]string{"action": name}}
		_, err := requestedFault("maintain").Inject(t.Context(), injector, planned)
		if got := strings.Join(done, " "); got != want || (err != nil) != (want == "") {
			t.Errorf("action %q: performed %q, %v", name, got, err)
		}
	}
}
