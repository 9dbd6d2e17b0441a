package harness

import (
	"bytes"
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// recording is a small run of three nodes: its clients' events, and others between.
type recording struct {
	events []histories.Event
	next   int // process
}

func (r *recording) at(seconds float64, e histories.Event) {
	e.Index, e.Time = len(r.events), time.Duration(seconds*float64(time.Second))
	r.events = append(r.events, e)
}

// call is an operation of a fresh process on the key k, which takes 10 ms.
func (r *recording) call(seconds float64, f, node string, value int64, final bool) {
	e := histories.Event{Process: r.next, F: f, Key: "k", Node: node, Final: final}
	r.next++
	if f == "write" {
		e.Value = histories.Int(value)
	}
	r.at(seconds, e)
	e.Type, e.Value = histories.OK, histories.Int(value)
	r.at(seconds+0.01, e)
}

func (r *recording) lose(seconds float64, node string) {
	r.at(seconds, histories.Event{Process: histories.Observer, Type: histories.Info, F: histories.Lost, Node: node, Error: "its agent: it did not answer for 5s", Since: 1})
}

func (r *recording) fault(seconds float64, id int, name, kind, node string) {
	fault := histories.Fault{ID: id, Name: name, Nodes: []string{node}, Proof: []string{"seen"}}
	if kind != "" {
		fault.Params = map[string]string{"kind": kind}
	}
	for i, phase := range []histories.Phase{histories.Inject, histories.TookEffect, histories.Heal, histories.Healed} {
		now := fault
		now.Phase = phase
		r.at(seconds+float64(i)/100, histories.Event{Process: histories.Nemesis, Type: histories.Info, F: name, Fault: &now})
	}
}

// save writes the run to a directory that has nothing else.
func (r *recording) save(t *testing.T, facts rundir.Facts) Directory {
	t.Helper()
	dir := Directory(t.TempDir())
	plan := DefaultPlan()
	plan.Name, plan.Nodes, plan.MinOK = "small", 3, 1
	facts.ID, facts.Nodes, facts.Started, facts.LeaderUnreported = "x", plan.NodeNames(), time.Now(), true
	var b bytes.Buffer
	w, err := histories.NewWriter(&b, histories.Header{Run: "x", Started: facts.Started})
	for i := range r.events {
		err = errors.Join(err, w.Write(&r.events[i]))
	}
	if err := errors.Join(err, w.Flush(), os.WriteFile(dir.History(), b.Bytes(), 0o644), SavePlan(&plan, dir.Plan()), facts.Save(dir)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// judgement saves the run, and judges it.
func (r *recording) judgement(t *testing.T, facts rundir.Facts) *Judgement {
	t.Helper()
	run, err := loadRun(r.save(t, facts))
	if err != nil {
		t.Fatal(err)
	}
	return run.judge(t.Context())
}

// answered is a run in which every node answers at the end what the register then holds.
func answered(between func(r *recording), last int64) *recording {
	r := new(recording)
	r.call(1, "write", "n1", 7, false)
	between(r)
	for i, node := range []string{"n1", "n2", "n3"} {
		r.call(20+float64(i), "read", node, last, true)
	}
	return r
}

func TestALossIsNamedFirstAndDoesNotHideAWrongAnswer(t *testing.T) {
	exit := histories.Event{Process: histories.Observer, Type: histories.Info, F: "exit", Node: "n3", Error: "n3 exited unexpectedly: exit status 1"}
	lost := func(r *recording) {
		r.at(2, exit)
		r.lose(7, "n3")
	}
	facts := rundir.Facts{Ended: time.Now(), Problems: []string{"heal partition: agent on n2: no answer", "n3: its agent: it did not answer for 5s; its container is paused"}}
	j := answered(lost, 7).judgement(t, facts)
	if j.Status != StatusFailed || !strings.HasPrefix(j.Headline, "The harness lost n3 (its agent: it did not answer for 5s; its container is paused)") {
		t.Errorf("%s: %s", j.Verdict, j.Headline)
	}
	if len(j.Problems) != 2 || !strings.Contains(j.Problems[0], "lost n3") {
		t.Errorf("problems: %q", j.Problems)
	}
	if j := answered(lost, 8).judgement(t, facts); j.Status != StatusInvalid || !strings.Contains(j.Headline, "no operation writes 8") {
		t.Errorf("after a wrong answer: %s: %s", j.Verdict, j.Headline)
	}
}

// Checkers and reports know faults by the registry alone, so that a fault of a user's own program counts too.
func TestFaultsAreJudgedByTheRegistry(t *testing.T) {
	run := &rundir.Run{History: &histories.History{}}
	for _, effects := range []histories.FaultEffects{verdict.WithFaults(new(checkers.Run)).Faults, publish.Report(run, &Judgement{}).Faults} {
		for _, name := range schedule.FaultNames() {
			if _, known := effects[name]; !known {
				t.Errorf("%s is not known", name)
			}
		}
	}
	for _, name := range append(DefaultPlan().Nemesis, "partition") { // reports.Measures names it
		if len(schedule.FaultsIn(name)) == 0 {
			t.Errorf("there is no fault %q", name)
		}
	}
}

func TestAViolationThatFaultsExplainMakesTheRunUnknown(t *testing.T) {
	forgotten := func(faults ...func(r *recording)) *recording {
		return answered(func(r *recording) {
			r.call(2, "write", "n1", 8, false)
			for _, inject := range faults {
				inject(r)
			}
		}, 7)
	}
	gate := func(r *recording) { r.fault(3, 1, "disk", "fsyncgate", "n2") }
	power := func(r *recording) { r.fault(9, 2, "power-failure", "", "n2") }
	read := func(r *recording) { r.call(5, "read", "n1", 7, false) }
	for name, c := range map[string]struct {
		run  *recording
		want Status
	}{
		"fsyncgate, then a power failure":       {forgotten(gate, power), StatusUnknown},
		"fsyncgate alone":                       {forgotten(gate), StatusInvalid},
		"a power failure alone":                 {forgotten(power), StatusInvalid},
		"the write was gone before the failure": {forgotten(gate, read, power), StatusInvalid},
	} {
		j := c.run.judgement(t, rundir.Facts{Ended: time.Now()})
		names := strings.HasPrefix(j.Headline, "After disk fsyncgate and power-failure on n2, which a correct system may not survive: key k: ")
		if j.Status != c.want || names != (c.want == StatusUnknown) {
			t.Errorf("%s: %s: %s", name, j.Verdict, j.Headline)
		}
		if !wrong(j.Results) {
			t.Errorf("%s: the checker's own verdict is gone: %+v", name, j.Results)
		}
	}
}

// wrong reports whether the clients' answers were found to be impossible.
func wrong(results []checkers.Result) bool {
	for _, r := range results {
		if r.Checker == "linearizability" {
			return r.Verdict == checkers.Invalid
		}
	}
	return false
}

// Of a run whose checker was killed any beginning may be left.
func TestARunWhoseCheckerWasKilledIsNotInvalid(t *testing.T) {
	whole := answered(func(r *recording) {
		r.fault(3, 1, "kill", "", "n2")
		r.call(5, "write", "n2", 8, false)
	}, 8)
	for n := range len(whole.events) + 1 {
		cut := recording{events: whole.events[:n]}
		if j := cut.judgement(t, rundir.Facts{}); j.Status != StatusFailed || !strings.Contains(j.Headline, "the checker was killed") {
			t.Errorf("after %d of %d events: %s: %s", n, len(whole.events), j.Verdict, j.Headline)
		}
	}
	broken := answered(func(*recording) {}, 8)
	if j := broken.judgement(t, rundir.Facts{}); j.Status != StatusInvalid {
		t.Errorf("after a wrong answer: %s: %s", j.Verdict, j.Headline)
	}
}

// A checker that was killed before the clients began leaves an empty history.
func TestARunWithoutClientsIsAFailureOfTheHarness(t *testing.T) {
	dir := Directory(t.TempDir())
	plan, facts := DefaultPlan(), rundir.Facts{ID: "x", Nodes: []string{"n1"}, Started: time.Now()}
	if err := errors.Join(os.WriteFile(dir.History(), nil, 0o644), SavePlan(&plan, dir.Plan()), facts.Save(dir)); err != nil {
		t.Fatal(err)
	}
	j, _, err := Judge(t.Context(), dir)
	if err != nil || j.Status != StatusFailed || !strings.Contains(j.Headline, "the checker was killed") {
		t.Errorf("%v, %+v", err, j)
	}
	facts.Ended = time.Now()
	if err := facts.Save(dir); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Judge(t.Context(), dir); err == nil || !strings.Contains(err.Error(), "is empty") {
		t.Errorf("the history of a run that ended was emptied: %v", err)
	}
}

func TestAnEditedRunDirectoryIsNotJudgedWithWeakerCheckers(t *testing.T) {
	for want, edit := range map[string]func(*Plan, *rundir.Facts){
		"":             func(*Plan, *rundir.Facts) {},
		"log-pattern":  func(p *Plan, _ *rundir.Facts) { p.LogPattern = "(" },
		"log-ignore":   func(p *Plan, _ *rundir.Facts) { p.LogIgnore = "[" },
		"serve-within": func(p *Plan, _ *rundir.Facts) { p.ServeWithin = "soon" },
		"min-ok":       func(p *Plan, _ *rundir.Facts) { p.MinOK = 0 },
		"system-file":  func(p *Plan, _ *rundir.Facts) { p.System, p.SystemFile = "command", "system.yaml" },
		"leaderLine":   func(_ *Plan, f *rundir.Facts) { f.LeaderLine = "(" },
	} {
		dir := Directory(t.TempDir())
		plan, facts := DefaultPlan(), rundir.Facts{ID: "x", Nodes: []string{"n1"}, Started: time.Now()}
		edit(&plan, &facts)
		if err := errors.Join(os.WriteFile(dir.History(), nil, 0o644), SavePlan(&plan, dir.Plan()), facts.Save(dir)); err != nil {
			t.Fatal(err)
		}
		if _, err := loadRun(dir); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), "for "+want) {
			t.Errorf("%v, want an error about %q", err, want)
		}
	}
}

// disputed is a checker whose violation Porcupine does not confirm.
type disputed struct{}

func (disputed) Name() string { return "disputed" }

func (disputed) Check(context.Context, *checkers.Run) checkers.Result {
	return checkers.Result{Verdict: checkers.Unknown, Summary: "undecided", Defect: "Porcupine finds a linearization"}
}

func TestADisagreementOfPorcupineIsAFailureOfTheHarness(t *testing.T) {
	plan := virtualPlan(t, "register")
	plan.Name, plan.Nodes, plan.Nemesis, plan.TimeLimit, plan.MinOK = t.Name(), 3, []string{"none"}, time.Second, 1
	RegisterChecker(func(p *Plan) checkers.Checker {
		if p.Name != plan.Name {
			return nil
		}
		return disputed{}
	})
	j, _ := simulate(t, plan)
	if j.Status != StatusFailed || !strings.Contains(j.Headline, "Porcupine finds a linearization. Please report it") ||
		len(j.Failures) != 1 || j.Failures[0].Kind != rundir.CheckerBug {
		t.Errorf("%s: %s: %+v", j.Verdict, j.Headline, j.Failures)
	}
}
