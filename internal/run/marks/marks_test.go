package marks

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads/register"
)

// scripted is a client that gives these answers in turn. An empty one is indeterminate.
type scripted struct {
	systems.KV
	answers []string
}

func (*scripted) PerformsAll(string) bool { return true }

func (s *scripted) PerformByName(context.Context, string, string, string, histories.Value) (histories.Reply, error) {
	var reply histories.Reply
	answer := s.answers[0]
	s.answers = s.answers[1:]
	err := reply.Value.UnmarshalJSON([]byte(answer))
	return reply, err
}

func TestAReadShowsAMarkOnlyIfItHasIt(t *testing.T) {
	for workload, c := range map[string]struct{ with, without string }{
		"set":                   {"[9,7]", "[9]"},
		"list-append":           {"[7]", "null"},
		"queue":                 {"[3,7]", "[]"},
		"list-transactions":     {`[["r","k",[7]]]`, `[["r","k",null]]`},
		"register-transactions": {`[["r","k",7]]`, `[["r","k",6]]`},
		"ranges":                {`[["r","0",7]]`, "[]"},
		"bank":                  {"[99,101,100,100,100]", "[100,100,100,100,100]"},
		"counter":               {"1", "0"},
	} {
		client := &scripted{answers: []string{c.with, c.without}}
		for _, want := range []bool{true, false} {
			found, answer, err := In(workload, systems.Queues{}).Find(t.Context(), client, "k", 7)
			if found != want || err != nil {
				t.Errorf("%s: %s has 7: %t, %v", workload, answer, found, err)
			}
		}
	}
}

func TestAQueueIsDrainedOnlyAsFarAsNeededAndRemembered(t *testing.T) {
	m := In("queue", systems.Queues{Drained: true})
	client := &scripted{answers: []string{"1", "2", "3", "null"}}
	for _, c := range []struct {
		value int64
		found bool
		left  int
	}{{2, true, 2}, {1, true, 2}, {4, false, 0}, {3, true, 0}} {
		found, _, err := m.Find(t.Context(), client, "k", c.value)
		if found != c.found || err != nil || len(client.answers) != c.left {
			t.Errorf("%d: %t, %v, and %d answers are left", c.value, found, err, len(client.answers))
		}
	}
}

func TestAMarkIsNotLostAfterAnIndeterminateDequeue(t *testing.T) {
	m := In("queue", systems.Queues{Keys: 1})
	client := &scripted{answers: []string{"", "null", "null"}}
	if _, _, err := m.Find(t.Context(), client, "k", 1); histories.Outcome(err) != histories.Info {
		t.Fatal(err)
	}
	if _, _, err := m.Find(t.Context(), client, "k", 1); !errors.Is(err, ErrUnknown) {
		t.Errorf("in its queue: %v", err)
	}
	if found, _, err := m.Find(t.Context(), client, "other", 1); found || err != nil {
		t.Errorf("in another queue: %t, %v", found, err)
	}
}

func TestTheBankOfTheReadyKeyNeverRunsOutOfMoney(t *testing.T) {
	m := In("bank", systems.Queues{})
	var gains [5]int64
	for range 1000 {
		transfer, _ := m.WriteOp(keyscan.ReadyKey, m.Unused(1)).Value.Ints()
		gains[transfer[0]] -= transfer[2]
		gains[transfer[1]] += transfer[2]
	}
	if gains != [5]int64{} {
		t.Errorf("the accounts have gained %v", gains)
	}
}

func TestEveryWorkloadCanTakeThePlaceOfRegisters(t *testing.T) {
	for name, create := range load.Workloads {
		w, _ := create(load.Options{Keys: 1, OpsPerKey: 10, Nodes: []string{"n1"}})
		if _, is := w.(*register.Workload); is || slices.Contains([]string{"watch", "pairs", "model"}, name) {
			// These need another workload.
			continue
		}
		file := "{name: x, ports: {client: {number: 1}}, start: [x], client: {program: [y], registers: false, workloads: ["
		if name == "application" {
			file = strings.Replace(file, "registers: false", "changes: {a: {program: true}}", 1)
		}
		spec, err := command.Parse("x.yaml", []byte(file+name+"]}}"), ".")
		if err != nil || In(spec.MainWorkload(), spec.Queues()).Workload() != name {
			t.Errorf("%s: %v", name, err)
		}
	}
}
