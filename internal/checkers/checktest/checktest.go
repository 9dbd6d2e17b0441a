// Package checktest makes the histories, logs and traces that the tests of several checkers need.
package checktest

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"errors"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// Found is a checker with a result that is known before.
type Found struct{ checkers.Result }

// Name is "found".
func (Found) Name() string { return "found" }

// Check returns the result.
func (f Found) Check(context.Context, *checkers.Run) checkers.Result { return f.Result }

// Starts records that a client of a node has waited for its program.
func (l *Timeline) Starts(node string, from, to float64) {
	l.At(to, histories.Event{
		Process: histories.Observer, Type: histories.Info, F: histories.ClientStart, Node: node,
		Since: time.Duration(from * float64(time.Second)),
	})
}

// Step records all phases of a fault that is active between two seconds.
func (l *Timeline) Step(from, to float64, fault histories.Fault) {
	for i, phase := range []histories.Phase{histories.Inject, histories.TookEffect, histories.Heal, histories.Healed} {
		fault.Phase = phase
		event := histories.Event{Process: histories.Nemesis, Type: histories.Info, F: fault.Name, Fault: new(fault)}
		l.At([]float64{from, to}[i/2], event)
	}
}

// Second converts seconds to a time of the run.
func Second(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// StepEvent is a phase of step 1 on n1. A process may exit under the fault disk.
func StepEvent(seconds float64, name string, phase histories.Phase) histories.Event {
	fault := &histories.Fault{ID: 1, Name: name, Phase: phase, Nodes: []string{"n1"}, MayEnd: name == "disk"}
	return histories.Event{Time: Second(seconds), Process: histories.Nemesis, Type: histories.Info, Fault: fault}
}

// ObservedEvent is an event of the observer about n1.
func ObservedEvent(seconds float64, e histories.Event) histories.Event {
	e.Time, e.Process, e.Type, e.Node = Second(seconds), histories.Observer, histories.Info, "n1"
	return e
}

// ExitEvent is an exit of n1 with its last lines.
func ExitEvent(seconds float64, code int, tail ...string) histories.Event {
	return ObservedEvent(seconds, histories.Event{F: histories.Exited, Exit: &histories.Exit{Code: code, Tail: tail}})
}

// StatusEvent is a poll of n1.
func StatusEvent(seconds float64, up bool) histories.Event {
	return ObservedEvent(seconds, histories.Event{F: "status", Status: &histories.Status{Up: up}})
}

// ExcusedRun is a run with a log and with these events after a first operation.
func ExcusedRun(t *testing.T, log string, events []histories.Event) *checkers.Run {
	t.Helper()
	run := Logged(t, log)
	run.Faults, run.JoinErrors = Effects, regexp.MustCompile("stale members")
	run.History = append([]histories.Event{{F: "read", Node: "n1"}}, events...)
	return run
}

// StepOf returns a fault on n1 that lasts from second 10 to second 20.
func StepOf(name string) []histories.Event {
	return []histories.Event{StepEvent(10, name, histories.Inject), StepEvent(20, name, histories.Healed)}
}

// Garbled is [StepOf] for garbled packets.
func Garbled() []histories.Event {
	events := StepOf("packet")
	events[0].Fault.Params = map[string]string{"kind": "garble"}
	return events
}

// StalledEvent says that the system has stalled the healing of step 1, which is left on the pending nodes.
func StalledEvent(seconds float64, name string, pending ...string) histories.Event {
	e := StepEvent(seconds, name, histories.Stuck)
	e.Fault.Stalled = true
	e.Fault.Pending = pending
	return e
}

// RunWith returns a run of three nodes with checksums, whose first operation is followed by these events.
func RunWith(damage []checkers.BrokenAssumption, events ...histories.Event) *checkers.Run {
	history := append([]histories.Event{{F: "read", Node: "n3"}}, events...)
	slices.SortStableFunc(history, func(a, b histories.Event) int { return cmp.Compare(a.Time, b.Time) })
	return &checkers.Run{
		Nodes: []string{"n1", "n2", "n3"}, History: history, Breaches: damage, Checksums: true, Faults: Effects,
		JoinErrors: regexp.MustCompile("stale members"),
		Known:      func(_, text string) bool { return strings.Contains(text, "an old bug") },
	}
}

// FailedProbe is a demand that n1 has not met.
func FailedProbe(seconds float64, key string) histories.Event {
	unmet := histories.Event{F: histories.Probed, Key: key, Since: Second(seconds - 0.1), Error: "no"}
	return ObservedEvent(seconds, unmet)
}

// Effects are those of the faults in these tests, as the registry has them.
var Effects = histories.FaultEffects{
	"amnesia":   {Process: histories.ProcessEnded, TakesLeader: true},
	"custom":    {Spreads: true},
	"disk":      {SlowsStorage: true, DisturbsDisk: true},
	"failpoint": {SlowsStorage: true, SparesData: true},
	"files":     {LimitsCalls: true, SparesData: true},
	"memory":    {SlowsStorage: true, SparesData: true},
	"processes": {LimitsCalls: true, SparesData: true},
	"kill":      {Process: histories.ProcessEnded, TakesLeader: true, Silences: true},
	"packet":    {Links: true},
	"partition": {Links: true, TakesLeader: true},
	"pause":     {Process: histories.ProcessPaused, TakesLeader: true, Silences: true},
	"remove":    {Process: histories.ProcessEnded, TakesLeader: true, Rejoins: true, Silences: true, Removes: true},
}

// Reports records the status of a node in one of its groups.
func (o *Outage) Reports(at float64, node, group, role string, term uint64, members ...string) {
	o.At(at, histories.Event{
		Process: histories.Observer, Type: histories.Info, F: "status", Node: node,
		Status: &histories.Status{Up: true, Groups: &[]histories.GroupStatus{
			{Group: group, Up: true, Role: role, Term: term, Members: members},
		}},
	})
}

// InGroup assigns the operations that add records to a group.
func (o *Outage) InGroup(group string, add func()) {
	before := len(o.Events)
	add()
	for i := before; i < len(o.Events); i++ {
		if o.Events[i].Type == histories.Invoke {
			o.Events[i].Group = group
		}
	}
}

// WantGroup checks that a result is valid if group is empty, and otherwise a violation that names the group.
func WantGroup(t *testing.T, name string, r checkers.Result, group string) {
	t.Helper()
	if group == "" && (r.Verdict != checkers.Valid || r.Skipped()) ||
		group != "" && (r.Verdict != checkers.Invalid || r.Group != group || !strings.Contains(r.Summary, "group "+group)) {
		t.Errorf("%s: %s in group %q: %s", name, r.Verdict, r.Group, r.Summary)
	}
}

// FilesOf writes a file for each of n1, n2 and so on.
func FilesOf(t *testing.T, texts ...string) map[string]string {
	paths, dir := make(map[string]string), t.TempDir()
	for i, text := range texts {
		node := fmt.Sprint("n", i+1)
		paths[node] = filepath.Join(dir, node)
		if err := os.WriteFile(paths[node], []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return paths
}

// Traces writes the trace of each node to a file, and returns the paths.
func Traces(t *testing.T, contents map[string]string) map[string]string {
	t.Helper()
	paths := make(map[string]string)
	dir := t.TempDir()
	for node, content := range contents {
		paths[node] = filepath.Join(dir, node+".jsonl")
		if err := os.WriteFile(paths[node], []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return paths
}

// Says makes the status of a node as the observer records it.
func Says(node, role string, term uint64) histories.Event {
	status := &histories.Status{Up: true, Role: role, Term: term}
	return histories.Event{Process: histories.Observer, Type: histories.Info, F: "status", Node: node, Status: status}
}

// Timeline makes a history whose events are given times of their own.
type Timeline struct {
	Log
	Next int
}

// At adds an event at a second.
func (l *Timeline) At(seconds float64, e histories.Event) {
	index := l.Add(e)
	l.Events[index].Time = time.Duration(seconds * float64(time.Second))
}

// Asks lets a fresh process read on a node, from one second to another.
func (l *Timeline) Asks(node string, from, to float64, ends histories.Type, final bool) {
	e := histories.Event{Process: l.Next, F: "read", Key: "k", Node: node, Final: final}
	l.Next++
	l.At(from, e)
	e.Type = ends
	l.At(to, e)
}

// Fault records a phase of a pause.
func (l *Timeline) Fault(seconds float64, id int, phase histories.Phase, nodes ...string) {
	e := histories.Event{
		Process: histories.Nemesis, Type: histories.Info, F: "pause",
		Fault: &histories.Fault{ID: id, Name: "pause", Phase: phase, Target: "one", Nodes: nodes},
	}
	switch phase {
	case histories.TookEffect, histories.Healed:
		e.Fault.Proof = []string{"state T in /proc"}
	case histories.Missed, histories.Stuck:
		e.Error = "no such process"
	}
	l.At(seconds, e)
}

// Log makes events with consecutive indices, a millisecond apart.
type Log struct{ Events []histories.Event }

// Add adds an event, and returns its index.
func (l *Log) Add(e histories.Event) int {
	e.Index, e.Time = len(l.Events), time.Duration(len(l.Events))*time.Millisecond
	l.Events = append(l.Events, e)
	return e.Index
}

// Judged returns the result of a checker for a well-formed history of three nodes.
func Judged(t testing.TB, checker checkers.Checker, events []histories.Event) checkers.Result {
	t.Helper()
	if err := histories.Validate(events); err != nil {
		t.Fatalf("the test's history is wrong: %v", err)
	}
	return checker.Check(t.Context(), &checkers.Run{Nodes: []string{"n1", "n2", "n3"}, History: events, Faults: Effects})
}

// Logged returns a run of one node whose log has a text.
func Logged(t *testing.T, text string) *checkers.Run {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db.log")
	if err := os.WriteFile(path, []byte("a node serves\n"+text+"\nit goes on\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return &checkers.Run{Nodes: []string{"n1"}, Logs: map[string]string{"n1": path}}
}

// Lose records that the harness found a node lost, and since when it was.
func (l *Timeline) Lose(at, since float64, node string) {
	l.At(at, histories.Event{
		Process: histories.Observer, Type: histories.Info, F: histories.Lost, Node: node,
		Error: "its agent: it did not answer for 5s",
		Since: time.Duration(since * float64(time.Second)),
	})
}

// Exit records that the process of a node has exited.
func (l *Timeline) Exit(at float64, node string) {
	l.At(at, histories.Event{
		Process: histories.Observer, Type: histories.Info, F: "exit", Node: node, Error: node + " exited",
		Exit: &histories.Exit{Code: 2},
	})
}

// Outage is a history of 30 s with a fault at 2 s, under which the clients of some nodes get no answer.
type Outage struct {
	NeverLead []string
	Timeline
	Nodes []string
}

// Phase records a phase of a fault. cut has the links of a partition.
func (o *Outage) Phase(at float64, id int, phase histories.Phase, fault string, cut string, nodes ...string) {
	o.At(at, histories.Event{Process: histories.Nemesis, Type: histories.Info, F: fault, Fault: &histories.Fault{
		ID: id, Name: fault, Phase: phase, Nodes: nodes, Cut: strings.Fields(cut),
	}})
}

// Injects records a fault that takes effect.
func (o *Outage) Injects(at float64, id int, fault, cut string, nodes ...string) {
	o.Phase(at, id, histories.Inject, fault, cut, nodes...)
	o.Phase(at+0.1, id, histories.TookEffect, fault, cut, nodes...)
}

// Stalls records a fault on n2 after which the system does not serve, while n3 is down.
func (o *Outage) Stalls(fault string, pending ...string) {
	o.Injects(1, 1, "kill", "", "n3")
	o.Injects(1.5, 2, fault, "", "n2")
	o.Phase(2, 2, histories.Stuck, fault, "", "n2")
	stuck := o.Events[len(o.Events)-1].Fault
	stuck.Stalled = true
	stuck.Pending = pending
}

// HealsWhileDown records a fault on n2 that is healed while n2 is killed. n3 is isolated when n2 starts again.
func (o *Outage) HealsWhileDown(fault string, answersAgain bool) {
	o.Injects(1, 1, fault, "", "n2")
	o.Injects(1.2, 2, "kill", "", "n2")
	o.At(1.4, histories.Event{Process: histories.Observer, Node: "n2", Status: new(histories.Status)})
	o.Phase(1.5, 1, histories.Healed, fault, "", "n2")
	o.Phase(1.6, 2, histories.Healed, "kill", "", "n2")
	o.At(1.7, histories.Event{Process: histories.Observer, Node: "n2", Status: &histories.Status{Up: answersAgain}})
	o.Injects(2, 3, "partition", Isolated, "n3")
}

// Clients let each node be asked once a second. Those of the answering nodes succeed, the others fail after 0.9 s.
func (o *Outage) Clients(from, to float64, answering ...string) {
	for at := from; at < to; at++ {
		for _, node := range o.Nodes {
			ends := histories.Info
			if slices.Contains(answering, node) {
				ends = histories.OK
			}
			o.Asks(node, at, at+0.9, ends, false)
		}
	}
}

// Isolated has the links that a partition cuts around n3, of three nodes.
const Isolated = "n1>n3 n2>n3 n3>n1 n3>n2"

// Scripted turns lines such as "landed 1 pause n1 n2", "invoke write n1", "ok write n1" and "lost n1" into a history.
func Scripted(script string) (events []histories.Event) {
	for line := range strings.SplitSeq(script, "; ") {
		words := strings.Fields(line)
		e := histories.Event{Index: len(events), Type: histories.Info}
		if kind, err := histories.ParseType(words[0]); err == nil {
			e.Type, e.F, e.Node = kind, words[1], words[2]
		} else if words[0] == histories.Lost {
			e.Process, e.F, e.Node = histories.Observer, histories.Lost, words[1]
		} else {
			id, _ := strconv.Atoi(words[1])
			e.Process, e.F = histories.Nemesis, words[2]
			e.Fault = &histories.Fault{
				ID: id, Name: words[2], Phase: histories.Phase(words[0]), Nodes: words[3:], Proof: []string{"seen"},
			}
		}
		events = append(events, e)
	}
	return events
}

// shortCount is the most histories that a test checks under "go test -short".
const shortCount = 200

// SoakCount returns the number of histories for a test that compares a checker with another method: usual, which is
// short enough for CI, or the value of CAPSIZE_SOAK. A million histories take some minutes.
func SoakCount(t testing.TB, usual int) int {
	t.Helper()
	text := os.Getenv("CAPSIZE_SOAK")
	if text == "" && testing.Short() {
		return min(usual, shortCount)
	}
	if text == "" {
		return usual
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("CAPSIZE_SOAK=%s: want a number of histories", text)
	}
	return n
}

// WrittenFile writes events to a history.jsonl in the test's temporary directory and returns its path.
func WrittenFile(t testing.TB, events []histories.Event) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "history.jsonl")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	w, err := histories.NewWriter(file, histories.Header{Run: "test"})
	if err != nil {
		t.Fatal(err)
	}
	for i := range events {
		if err := w.Write(&events[i]); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(w.Flush(), file.Close()); err != nil {
		t.Fatal(err)
	}
	return path
}
