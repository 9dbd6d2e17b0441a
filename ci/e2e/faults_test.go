package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// everyFault has a step for each fault that works in containers, executed one after the other, and the
// evidence that the target must show.
var everyFault = []struct {
	step string // fault, target, params
	// proof is a part of the evidence that the fault took effect.
	proof string
	// seen checks in the history that the fault affected the target; nil if the evidence comes from the
	// target itself.
	seen func(fault) error
}{
	{`fault: partition, target: all, params: {kind: halves}`, "probes:", nil},
	{`fault: partition, target: leader, params: {kind: isolate-leader}`, "0 of 8 cut pairs", fault.anotherLeads},
	{`fault: partition, target: leader, params: {kind: leader-minority}`, "probes:", fault.anotherLeads},
	{`fault: partition, target: all, params: {kind: majorities-ring}`, "0 of 10 cut pairs", nil},
	{`fault: partition, target: one, params: {kind: bridge}`, "probes:", nil},
	{`fault: partition, target: all, params: {kind: non-transitive}`, "probes:", nil},
	{`fault: partition, target: leader, params: {kind: one-way, direction: out}`, "0 of 4 cut pairs", nil},
	{`fault: partition, target: n1, params: {kind: clients}`, "probes:", fault.answersNobody},
	{`fault: partition, target: one, params: {kind: isolate, period: 500ms}`, "probes:", nil},
	{`fault: packet, target: leader, params: {kind: delay, jitter: 50ms}`, "delay: of ", nil},
	{`fault: packet, target: all, params: {kind: loss, share: "0.1"}`, "on 20 pairs", nil},
	{`fault: packet, target: all, params: {kind: duplicate}`, "on 20 pairs", nil},
	{`fault: packet, target: all, params: {kind: reorder, by: 20ms}`, "on 20 pairs", nil},
	{`fault: packet, target: leader, params: {kind: corrupt}`, "on 8 pairs", nil},
	{`fault: packet, target: one, params: {kind: rate, direction: in}`, "on 4 pairs", nil},
	{`fault: pause, target: n2`, "in state T", fault.answersNobody},
	// A process that has just started needs more memory, and one whose peer returns needs more file
	// descriptors.
	{`fault: kill, target: n3, duration: 3s`, "killed by SIGKILL", fault.answersNobody},
	{`fault: memory, target: n3, params: {room: 1MiB}`, "n3", nil},
	{`fault: kill, target: n4, duration: 4s`, "killed by SIGKILL", fault.answersNobody},
	{`fault: files, target: n2, params: {room: 1}`, "n2", nil},
	{`fault: term, target: n4`, "", fault.answersNobody},
	{`fault: crash-loop, target: n5`, "killed by SIGKILL", nil},
	{`fault: rolling-restart, target: "n1,n2"`, "", nil},
	{`fault: clock, target: n1, params: {kind: jump, by: 1h}`, "it reports that it moved by +", nil},
	{`fault: clock, target: n2, params: {kind: jump, clock: both, by: 3s}`, "it reports that it moved by +", nil},
	{`fault: clock, target: n3, params: {kind: freeze, clock: both}`, "MONOTONIC", nil},
	{`fault: clock, target: n4, params: {kind: rate, clock: both, rate: 0.2}`, "rate 0.2", nil},
	{`fault: clock, target: n5, params: {kind: strobe, by: 500ms}`, "REALTIME +500ms", nil},
	{`fault: cpu, target: n1, params: {tighten: "yes"}`, "n1", nil},
	{`fault: disk, target: leader, params: {kind: error}`, "operations of its process affected", fault.anotherLeads},
	{`fault: disk, target: n1, params: {kind: full}`, "operations of its process affected", fault.answersNobody},
	{`fault: disk, target: follower, params: {kind: slow, delay: 20ms}`, "operations of its process affected", nil},
	{`fault: disk, target: leader, params: {kind: stall, on: write}`, "operations of its process affected", nil},
	{`fault: power-failure, target: minority, params: {lost: pages}`, "killed by SIGKILL", fault.answersNobody},
	{`fault: kill-at, target: leader, params: {fsyncs: "3"}`, "lost", fault.anotherLeads},
	{`fault: file, target: n2, params: {kind: flip, files: "*.wal"}`, "it was started with that", fault.answersNobody},
	{`fault: amnesia, target: n5`, "data is empty", nil},
	{`fault: transfer, target: follower`, "", fault.anotherLeads},
	{`fault: demote, target: n5, duration: 5500ms`, "n5 is a learner", nil},
	{`fault: promote, target: learner`, "n5 is a voter", nil},
	{`fault: remove, target: n4`, "", fault.answersNobody},
	{`fault: remove, target: n2, duration: 5500ms`, "n2, member ", nil},
	{`fault: add, target: removed`, "n2 joins as a voter", nil},
	{`fault: replace, target: n3`, "", nil},
}

const (
	stepEvery = 3500 * time.Millisecond
	stepLasts = 2 * time.Second // unless the step has a duration
)

// fault is the history of one step.
type fault struct {
	nodes, effectProof, healedProof []string
	leader                          string // at the beginning
	phases                          []string
	during                          []event // of clients and observers, while the fault was active
	around                          []event // the same since the injection, since the effect can precede the evidence
}

type event struct {
	Time     int64
	Process  any
	Type     string
	Node     string
	Error    string
	Attempts int // more than 1 if the client retried on another node
	Fault    *struct {
		ID            int
		Phase, Leader string
		Nodes, Proof  []string
	}
	Status *struct {
		Up         bool
		Role, Node string
	}
}

// answersNobody checks that the target answered no client while the fault was active, except for requests
// that were already in flight.
func (f fault) answersNobody() error {
	for _, e := range f.during {
		late := e.Time-f.during[0].Time > int64(500*time.Millisecond)
		if late && e.Type == "ok" && e.Attempts <= 1 && slices.Contains(f.nodes, e.Node) {
			return fmt.Errorf("%s answered a client", e.Node)
		}
	}
	return nil
}

// anotherLeads checks that another node reported that it leads.
func (f fault) anotherLeads() error {
	for _, e := range f.around {
		if e.Status != nil && e.Status.Role == "leader" && e.Node != f.leader {
			return nil
		}
	}
	return fmt.Errorf("no other node than %s led", f.leader)
}

// faults reads the history of all steps.
func faults(t *testing.T, dir string, n int) []fault {
	t.Helper()
	file, err := os.Open(filepath.Join(dir, "history.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }() // only reading
	lives := make([]fault, n+1)
	open, begun := make(map[int]bool), make(map[int]bool)
	for scanner := bufio.NewScanner(file); scanner.Scan(); {
		var e event
		if json.Unmarshal(scanner.Bytes(), &e) != nil {
			continue // the header
		}
		if e.Fault == nil {
			for id := range open {
				lives[id].during = append(lives[id].during, e)
			}
			for id := range begun {
				lives[id].around = append(lives[id].around, e)
			}
			continue
		}
		life := &lives[e.Fault.ID]
		life.phases = append(life.phases, strings.TrimSpace(e.Fault.Phase+" "+e.Error))
		switch e.Fault.Phase {
		case "inject":
			begun[e.Fault.ID] = true
		case "landed":
			open[e.Fault.ID] = true
			life.nodes, life.leader, life.effectProof = e.Fault.Nodes, e.Fault.Leader, e.Fault.Proof
		case "heal":
			delete(open, e.Fault.ID)
			delete(begun, e.Fault.ID)
		case "healed":
			life.healedProof = e.Fault.Proof
		}
	}
	return lives[1:]
}

func TestEveryFaultTakesEffectAndHealsInContainers(t *testing.T) {
	testenv.Nightly(t)
	needDocker(t)
	var schedule strings.Builder
	schedule.WriteString("outage-limit: 10s\nsteps:\n")
	for i, f := range everyFault {
		step := f.step
		if !strings.Contains(step, "duration: ") {
			step += ", duration: " + stepLasts.String()
		}
		fmt.Fprintf(&schedule, "  - {at: %s, %s}\n", time.Second+time.Duration(i)*stepEvery, step)
	}
	schedule.WriteString("coverage:\n  - {fault: partition, leader: minority, times: 2}\n  - {fault: clock, times: 5, in-force: 5s, operations: 1}\n")
	path := filepath.Join(t.TempDir(), "every.yaml")
	if err := os.WriteFile(path, []byte(schedule.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	limit := time.Second + time.Duration(len(everyFault))*stepEvery
	c := newChecker(t, "run", "--cluster=docker", "--schedule="+path, "--seed=7", "--time-limit="+limit.String())
	status := c.run(t)
	dir := c.runDir(t)
	for i, life := range faults(t, dir, len(everyFault)) {
		want := everyFault[i]
		if !slices.Equal(life.phases, []string{"inject", "landed", "heal", "healed"}) {
			t.Errorf("%s: phases %q", want.step, life.phases)
			continue
		}
		if len(life.effectProof) == 0 || len(life.healedProof) == 0 || !strings.Contains(strings.Join(life.effectProof, "\n"), want.proof) {
			t.Errorf("%s: evidence %q and %q, want %q", want.step, life.effectProof, life.healedProof, want.proof)
		}
		if want.seen != nil {
			if err := want.seen(life); err != nil {
				t.Errorf("%s: no effect on the target: %v", want.step, err)
			}
		}
	}
	if status != 0 {
		t.Errorf("exit status %d\n%s", status, c.out.String())
	}
}

func TestAnUnsupportedFaultIsRejectedBeforeTheStart(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	needDocker(t)
	path := filepath.Join(t.TempDir(), "freeze.yaml")
	if err := os.WriteFile(path, []byte("steps: [{at: 1s, duration: 1s, fault: freeze, target: n1}]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := newChecker(t, "run", "--cluster=docker", "--nodes=3", "--schedule="+path, "--time-limit=5s")
	fails(t, c, 3, "schedule step 1", "freeze", "this one does not work", "checker doctor")
	if left := containersOf(t, c.runDir(t)); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}
