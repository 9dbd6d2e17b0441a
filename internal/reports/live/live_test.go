package live

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

const ms = time.Millisecond

func TestTheStateOfARunIsWhatItsEventsSay(t *testing.T) {
	s := New()
	call := func(at time.Duration, process int, took time.Duration, ends histories.Type) {
		s.Event(&histories.Event{Time: at, Process: process, Type: histories.Invoke, F: "read"})
		s.Event(&histories.Event{Time: at + took, Process: process, Type: ends, F: "read", Node: "n1", Error: "time-out"})
	}
	status := func(at time.Duration, node, role string, term uint64) {
		s.Event(&histories.Event{Time: at, Process: histories.Observer, Type: histories.Info, F: "status", Node: node, Status: &histories.Status{Up: true, Role: role, Term: term}})
	}
	fault := func(at time.Duration, id int, phase histories.Phase) {
		s.Event(&histories.Event{Time: at, Process: histories.Nemesis, Type: histories.Info, F: "kill", Error: "no such process", Fault: &histories.Fault{ID: id, Name: "kill", Detail: "n2", Phase: phase}})
	}
	status(0, "n1", "leader", 1)
	for i := range 99 {
		call(1000*ms+time.Duration(i), i, 2*ms, histories.OK)
	}
	call(1500*ms, 1, 100*ms, histories.OK)
	call(1700*ms, 2, ms, histories.Fail)
	call(1800*ms, 3, ms, histories.Info)
	fault(2000*ms, 1, histories.TookEffect)
	fault(2100*ms, 2, histories.Missed)
	status(3000*ms, "n2", "leader", 2)
	if leaders, term := s.Leaders(); fmt.Sprint(leaders, term) != "[n2] 2" {
		t.Errorf("leaders %v of term %d", leaders, term)
	}
	if s.OK != 100 || s.Fail != 1 || s.Info != 1 {
		t.Errorf("%d ok, %d fail, %d info", s.OK, s.Fail, s.Info)
	}
	seconds := s.Seconds()
	if last := seconds[len(seconds)-3]; last.At != 1 || last.OK != 100 || last.Info != 1 {
		t.Errorf("second %d had %d ok, %d info", last.At, last.OK, last.Info)
	}
	if half, most := Quantile(0.5, seconds...), Quantile(0.995, seconds...); half < 2*ms || half > 2500*time.Microsecond || most < 100*ms || most > 125*ms {
		t.Errorf("half took %v, most %v", half, most)
	}
	if len(s.Faults) != 1 || s.Faults[0].To != 0 {
		t.Errorf("in force: %+v", s.Faults)
	}
	fault(4000*ms, 1, histories.Healed)
	if s.Faults[0].To != 4000*ms || s.Events[0].Text != "kill of n2 healed" {
		t.Errorf("after healing: %+v, %v", s.Faults, s.Events)
	}
	if s.ProblemCount != 2 || !strings.Contains(s.Problems[0].Text, "did not take effect: no such process") {
		t.Errorf("problems: %v", s.Problems)
	}
}

func TestEachLatencyLiesInItsBucket(t *testing.T) {
	for took := 4 * time.Microsecond; took < time.Minute; took += took/7 + time.Microsecond {
		var second Second
		second.took[bucket(took)]++
		if upTo := Quantile(0.99, second); took > upTo || float64(upTo) > 1.26*float64(took) {
			t.Fatalf("%v is told as %v", took, upTo)
		}
	}
}

func TestAHostileHistoryTakesNoMoreRoomThanAnother(t *testing.T) {
	testenv.Slow(t)
	s := New()
	for i := range 10_000 {
		at, name := time.Duration(i)*ms, strings.Repeat("x", 1000)+fmt.Sprint(i)
		s.Event(&histories.Event{Time: at, Process: histories.Observer, F: "exit", Node: name, Error: name, Status: &histories.Status{}})
		s.Event(&histories.Event{Time: at, Process: histories.Nemesis, Fault: &histories.Fault{ID: i, Name: name, Phase: histories.TookEffect}})
	}
	if len(s.Nodes) > maxNodes || len(s.Faults) > maxFaults || len(s.Events) > maxNotes || len(s.Problems) > maxNotes || len(s.Events[0].Text) > 400 {
		t.Errorf("kept %d nodes, %d faults, %d and %d notes", len(s.Nodes), len(s.Faults), len(s.Events), len(s.Problems))
	}
}

func TestAnExitThatAFaultCausedIsNoProblem(t *testing.T) {
	for excuse, problems := range map[string]int{"": 1, "under step 1 (disk)": 0} {
		s := New()
		s.Event(&histories.Event{
			Process: histories.Observer, F: histories.Exited, Node: "n1", Error: "n1 exited", Exit: &histories.Exit{Excuse: excuse},
		})
		if s.ProblemCount != problems || len(s.Events) != 1 || s.Events[0].Text != "n1 exited" {
			t.Errorf("excuse %q: %d problems, events %v", excuse, s.ProblemCount, s.Events)
		}
	}
}
