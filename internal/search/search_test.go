package search

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/coverage"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// invalid returns a violation that a checker has found. Only a violation of liveness depends on time.
func invalid(checker string) checkers.Result {
	return checkers.Result{Checker: checker, Verdict: checkers.Invalid, Timed: checker == "liveness"}
}

func TestTheVerdictOfASearch(t *testing.T) {
	passed := func() *trial.Outcome { return subjecttest.Ran(t, "") }
	overloaded := func(kind string, findings ...checkers.Result) *trial.Outcome {
		o := subjecttest.Ran(t, kind, findings...)
		o.WasOverloaded = true
		return o
	}
	faultless := subjecttest.Ran(t, "")
	// The first result is the one that reports the kill.
	faultless.Judgement.Results = faultless.Judgement.Results[1:]
	undecided := func() *trial.Outcome {
		return subjecttest.Ran(t, "", checkers.Result{Checker: "statistics", Verdict: checkers.Unknown})
	}
	withMissedFaults := func(faults checkers.FaultsEvidence) *trial.Outcome {
		return subjecttest.Ran(t, "", checkers.Result{Checker: "faults", Verdict: checkers.Unknown, Evidence: &faults})
	}
	bypassedPartition := withMissedFaults(checkers.FaultsEvidence{Bypassed: 1})
	escapedKill := withMissedFaults(checkers.FaultsEvidence{Escaped: 1})
	failed := func(kind rundir.ProblemKind) *trial.Outcome {
		o := subjecttest.Ran(t, "")
		o.Judgement.Failures = []rundir.Problem{{Kind: kind}}
		return o
	}
	// stored returns a passed test that has recorded where one node keeps its state.
	stored := func(storage histories.Storage) *trial.Outcome {
		o := subjecttest.Ran(t, "")
		o.Run.History = []histories.Event{{Fault: &histories.Fault{Storage: []histories.Storage{storage}}}}
		return o
	}
	// The state is in the data directory, nowhere at all, or partly in a file outside of that directory.
	inData := histories.Storage{Node: "n1", Used: true}
	nowhere := histories.Storage{Node: "n2"}
	outside := histories.Storage{Node: "n1", Used: true, ReadBack: []string{"/wal"}}
	mistaken := subjecttest.Ran(t, "", checkers.Result{Checker: "system-file", Verdict: checkers.Unknown})
	mistaken.Judgement.Mistake = "a template fails"
	// The violation follows a fault that is beyond what the system has to survive.
	excused := invalid("linearizability")
	excused.Beyond = "amnesia"
	crash := subjecttest.Ran(t, "crash", invalid("exits"))
	const valid, unknown, broken = rundir.StatusValid, rundir.StatusUnknown, rundir.StatusFailed
	type tests = []*trial.Outcome
	for name, c := range map[string]struct {
		tests tests
		want  rundir.Status
	}{
		"a decided test with a fault":  {tests{passed()}, valid},
		"no test":                      {nil, unknown},
		"no fault took effect":         {tests{faultless}, unknown},
		"few undecided tests":          {tests{passed(), passed(), undecided()}, valid},
		"mostly undecided tests":       {tests{passed(), undecided(), undecided()}, unknown},
		"a bug of a checker":           {tests{passed(), passed(), failed(rundir.CheckerBug)}, broken},
		"a lost host":                  {tests{passed(), passed(), failed(rundir.HostLost)}, broken},
		"a failure of the harness":     {tests{passed(), passed(), failed(rundir.HarnessFailed)}, broken},
		"a node that failed":           {tests{passed(), passed(), failed(rundir.NodeFailed)}, valid},
		"a violation and a lost host":  {tests{failed(rundir.HostLost), crash}, rundir.StatusInvalid},
		"an excused violation":         {tests{passed(), passed(), subjecttest.Ran(t, "stale-read", excused)}, unknown},
		"no recovery under overload":   {tests{overloaded("no-recovery", invalid("liveness"))}, unknown},
		"a partition of unused links":  {tests{passed(), passed(), bypassedPartition}, unknown},
		"state outside of the data":    {tests{stored(outside), stored(inData), passed()}, unknown},
		"no node with data":            {tests{passed(), passed(), stored(nowhere)}, unknown},
		"a proxy without data":         {tests{passed(), stored(inData), stored(nowhere)}, valid},
		"a mistake in the system file": {tests{passed(), passed(), mistaken}, unknown},
		"a killed node that answers":   {tests{passed(), passed(), escapedKill}, unknown},
		"no recovery": {
			tests{subjecttest.Ran(t, "no-recovery", invalid("liveness"))}, rundir.StatusInvalid,
		},
		"no recovery and a crash under overload": {
			tests{overloaded("crash", invalid("liveness"), invalid("exits"))}, rundir.StatusInvalid,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := calibrated(t, plans.Default())
			for _, o := range c.tests {
				s.ledger.record(o)
			}
			s.conclusion().conclude(false)
			if s.ledger.result.Status != int(c.want) {
				t.Errorf("the verdict is %s (%s), want %s", s.ledger.result.Verdict, s.ledger.result.Headline, c.want)
			}
		})
	}
}

func TestAnInterruptedSearchIsUnknown(t *testing.T) {
	s := calibrated(t, plans.Default())
	s.ledger.record(subjecttest.Ran(t, ""))
	s.conclusion().conclude(true)
	if s.ledger.result.Status != int(rundir.StatusUnknown) {
		t.Errorf("got %s (%s), want unknown", s.ledger.result.Verdict, s.ledger.result.Headline)
	}
}

func TestAnUnconfirmedTimeoutMakesAnOtherwiseValidSearchUnknown(t *testing.T) {
	s := calibrated(t, plans.Default())
	suspect := subjecttest.Ran(t, "no-recovery", invalid("liveness"))
	suspect.WasOverloaded = true
	for _, o := range []*trial.Outcome{subjecttest.Ran(t, ""), subjecttest.Ran(t, ""), suspect} {
		s.ledger.record(o)
	}
	ctx, cancel := context.WithCancel(t.Context())
	// With a cancelled context the suspect is not repeated.
	cancel()
	if err := s.confirmSuspects(ctx); err != nil {
		t.Fatal(err)
	}
	s.conclusion().conclude(false)
	if got := rundir.Status(s.ledger.result.Status); got != rundir.StatusUnknown {
		t.Errorf("the status is %s, want %s", got, rundir.StatusUnknown)
	}
	if !files.Exists(suspect.Run.Dir) {
		t.Error("the run of the suspect was removed, want it kept")
	}
}

func TestAViolationCountsInSpiteOfALaterError(t *testing.T) {
	for _, ended := range []error{nil, errors.New("the disk is full")} {
		t.Run(fmt.Sprintf("ended=%v", ended), func(t *testing.T) {
			s := calibrated(t, plans.Default())
			s.subject.Plan.Runs = t.TempDir()
			// The directory does not exist, so the result cannot be saved either.
			s.ledger.result.Dir = filepath.Join(s.subject.Plan.Runs, "gone", "away")
			s.ledger.record(subjecttest.Ran(t, ""))
			if result, err := s.finish(t.Context(), ended); err == nil {
				t.Errorf("without a violation the result is %+v, want an error", result)
			}
			s.ledger.record(subjecttest.Ran(t, "crash", invalid("exits")))
			result, err := s.finish(t.Context(), ended)
			if err != nil {
				t.Fatalf("with a violation the error is %v, want none", err)
			}
			if got := rundir.Status(result.Status); got != rundir.StatusInvalid {
				t.Errorf("the status is %s, want %s", got, rundir.StatusInvalid)
			}
			if len(result.Notes) == 0 {
				t.Error("the result has no notes, want one about the error")
			}
		})
	}
}

func TestANodeThatASimulationHasLostCountsInAnInterruptedTest(t *testing.T) {
	for cluster, want := range map[string]rundir.Status{"local": rundir.StatusValid, "virtual": rundir.StatusFailed} {
		t.Run(cluster, func(t *testing.T) {
			plan := plans.Default()
			plan.Cluster = cluster
			s := calibrated(t, plan)
			last := subjecttest.Ran(t, "")
			last.Interrupted = true
			last.Judgement.Failures = []rundir.Problem{{Kind: rundir.HostLost}}
			if status, headline := concluded(t, s, last); status != want {
				t.Errorf("the status is %s (%s), want %s", status, headline, want)
			}
		})
	}
}

func TestANamedFaultMustTakeEffect(t *testing.T) {
	// Only a kill takes effect in the test that is recorded.
	for named, want := range map[string]rundir.Status{"kill": rundir.StatusValid, "kill,clock": rundir.StatusUnknown} {
		t.Run(named, func(t *testing.T) {
			plan := plans.Default()
			plan.Nemesis = strings.Split(named, ",")
			s := calibrated(t, plan)
			s.ledger.record(subjecttest.Ran(t, ""))
			s.conclusion().conclude(false)
			if got := rundir.Status(s.ledger.result.Status); got != want {
				t.Errorf("the status is %s (%s), want %s", got, s.ledger.result.Headline, want)
			}
		})
	}
}

// testsOfEachFailure returns for each failure of a search how many tests have had it.
func testsOfEachFailure(s *search) (tests []int) {
	for _, f := range s.ledger.result.Failures {
		tests = append(tests, f.Tests)
	}
	return tests
}

func TestOnlyTheFirstRunOfEachKindIsKept(t *testing.T) {
	s := calibrated(t, plans.Default())
	s.ledger.collects = true
	var kept []bool
	for _, o := range []*trial.Outcome{
		subjecttest.Ran(t, ""),
		subjecttest.Ran(t, ""),
		subjecttest.Ran(t, "stale-read", invalid("linearizability")),
		subjecttest.Ran(t, "crash", invalid("exits")),
		subjecttest.Ran(t, "stale-read", invalid("sessions")),
	} {
		s.ledger.record(o)
		kept = append(kept, files.Exists(o.Run.Dir))
	}
	if want := []bool{true, false, true, true, false}; !slices.Equal(kept, want) {
		t.Errorf("the runs are kept: %v, want %v", kept, want)
	}
	if got, want := testsOfEachFailure(s), []int{2, 1}; !slices.Equal(got, want) {
		t.Errorf("the failures have %v tests, want %v", got, want)
	}
}

func TestAViolationStopsASearchUnlessItCollectsFailures(t *testing.T) {
	for collects, want := range map[bool]int{false: 1, true: 0} {
		t.Run(fmt.Sprintf("collects=%v", collects), func(t *testing.T) {
			s := calibrated(t, plans.Default())
			stops := 0
			s.ledger.collects = collects
			s.ledger.stop = func() { stops++ }
			s.ledger.record(subjecttest.Ran(t, "lost-write", invalid("linearizability")))
			if stops != want {
				t.Errorf("the search was stopped %d times, want %d", stops, want)
			}
		})
	}
}

func TestCrashesWithDifferentMessagesAreDifferentFailures(t *testing.T) {
	s := calibrated(t, plans.Default())
	// The first two messages differ only in a number, so they are one failure.
	lines := []string{"panic: index 7 is compacted", "panic: index 12 is compacted", "panic: term 3 went back"}
	for _, line := range lines {
		crash := invalid("exits")
		crash.Evidence = &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Exit: &histories.Exit{Tail: []string{line}}}}}
		s.ledger.record(subjecttest.Ran(t, "crash", crash))
	}
	if got, want := testsOfEachFailure(s), []int{2, 1}; !slices.Equal(got, want) {
		t.Errorf("the failures have %v tests, want %v", got, want)
	}
}

func TestOnlyTheNamedCheckersCount(t *testing.T) {
	s := calibrated(t, plans.Default())
	crash := subjecttest.Ran(t, "crash", invalid("exits"))
	both := subjecttest.Ran(t, "watch", invalid("exits"), invalid("watch"))
	for _, o := range []*trial.Outcome{crash, both} {
		o.By = []string{"watch"}
		s.ledger.record(o)
	}
	failures := s.ledger.result.Failures
	if len(failures) != 1 {
		t.Fatalf("the failures are %+v, want one", failures)
	}
	if got, want := failures[0].Checker, "watch"; got != want {
		t.Errorf("the failure is of the checker %q, want %q", got, want)
	}
}

func TestAnIgnoredViolationIsUndecidedAndNarrowsNothing(t *testing.T) {
	s := calibrated(t, plans.Default())
	const size = 1 << 20
	s.subject.System.MaxValueSize = size
	other := subjecttest.Ran(t, "crash", invalid("exits"))
	other.Ignored = true
	other.Plan.ValueSize = size
	s.ledger.record(other)
	if got := s.ledger.result.Failures; len(got) != 0 {
		t.Errorf("the failures are %+v, want none", got)
	}
	if got := s.ledger.result.Undecided; len(got) != 1 {
		t.Errorf("the undecided tests are %+v, want one", got)
	}
	if got := s.subject.System.MaxValueSize; got != size {
		t.Errorf("values have up to %d bytes, want %d as before", got, size)
	}
}

func TestAnElectionEndsWithANewLeaderOrALaterWrite(t *testing.T) {
	const ms = time.Millisecond
	fault := func(at time.Duration, phase histories.Phase) histories.Event {
		return histories.Event{Time: at, Process: histories.Nemesis, Fault: &histories.Fault{Phase: phase, Leader: "n1"}}
	}
	op := func(f string, from, to time.Duration) []histories.Event {
		return []histories.Event{{Time: from, F: f}, {Time: to, F: f, Type: histories.OK}}
	}
	leads := func(node string) []histories.Event {
		status := &histories.Status{Role: "leader"}
		return []histories.Event{{Time: 400 * ms, Process: histories.Observer, Node: node, Status: status}}
	}
	// The fault lasts from 100 ms to 1 s. A want of 0 means that the cluster does not recover during it.
	for name, c := range map[string]struct {
		during []histories.Event
		want   time.Duration
	}{
		"a write":          {op("write", 200*ms, 600*ms), 500 * ms},
		"a new leader":     {leads("n2"), 300 * ms},
		"a read":           {op("read", 200*ms, 600*ms), 0},
		"an earlier write": {op("write", 50*ms, 110*ms), 0},
		"the old leader":   {leads("n1"), 0},
	} {
		t.Run(name, func(t *testing.T) {
			got, recovered := longestOutage(slices.Concat([]histories.Event{fault(100*ms, histories.TookEffect)}, c.during,
				[]histories.Event{fault(time.Second, histories.Heal)}))
			if got != c.want {
				t.Errorf("the longest outage is %s, want %s", got, c.want)
			}
			if want := c.want > 0; recovered != want {
				t.Errorf("the cluster has recovered: %t, want %t", recovered, want)
			}
		})
	}
}

func TestRareLinesAreTriggersAndSecretsAreNot(t *testing.T) {
	o := subjecttest.Ran(t, "")
	c := newEventCounter()
	log := filepath.Join(o.Run.Dir, "db.log")
	text := strings.Repeat("sent heartbeat 1\n", 50) + "installing snapshot 7\nlogin with password=correcthorse\n"
	if err := os.WriteFile(log, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	o.Lines = coverage.CountLines(map[string]string{"n1": log})
	c.add(o, observe(o, nil), time.Second)
	rare := schedule.Trigger{Log: "installing.+snapshot"}
	causes := [][]string{{"kill"}}
	want := []explore.Event{
		{Trigger: rare, Count: 1, Causes: causes},
		{Log: "sent.+heartbeat", Count: 50, Causes: causes},
	}
	if got := c.events(); !reflect.DeepEqual(got, want) {
		t.Errorf("the events are %+v, want %+v", got, want)
	}
	if c.Snapshots != 1 {
		t.Errorf("%d snapshots were counted, want 1", c.Snapshots)
	}
}

func TestAnEventCountsAsMoreFrequentAfterAStepHasWaitedForItInVain(t *testing.T) {
	rare := schedule.Trigger{Log: "installing.+snapshot"}
	c := newEventCounter()
	c.triggers[rare] = &frequency{count: 1, causes: [][]string{{"kill"}}}
	o := subjecttest.Ran(t, "")
	o.Faults.Steps = []schedule.Step{{When: &rare}}
	o.Run.History = []histories.Event{{Fault: &histories.Fault{ID: 1, Phase: histories.Missed}}}
	c.add(o, observe(o, nil), time.Second)
	if got := c.events()[0].Count; got <= 1 {
		t.Errorf("after a step has waited in vain, the event has the count %d, want more than 1", got)
	}
}

func TestALineHasTheFewestCausesThatWereSeenAndAStartIsNone(t *testing.T) {
	// Each node logs the line once when it starts.
	f := frequency{calm: subject.CalibrationNodes}
	// The numbers are those of the lines and of the nodes in a test. The start of five nodes explains five lines, so the
	// pause is no cause. All later tests have more lines than nodes.
	f.addCause([]string{"pause"}, 5, 5)
	// A kill alone replaces the first of these causes, and makes the third redundant.
	f.addCause([]string{"clock", "kill"}, 6, 5)
	f.addCause([]string{"kill"}, 4, 3)
	f.addCause([]string{"kill", "packet"}, 9, 3)
	f.addCause([]string{"remove"}, 9, 3)
	if want := [][]string{{"kill"}, {"remove"}}; !reflect.DeepEqual(f.causes, want) {
		t.Errorf("the causes are %q, want %q", f.causes, want)
	}
}

func TestTheFirstAccidentOfEachKindIsNotedWithItsCause(t *testing.T) {
	s := newSearch(harness.Runner{}, Options{Plan: plans.Default()})
	for _, accident := range []struct{ kind, cause string }{
		{"Lost", "n1 is silent"},
		{"Lost", "n2 is silent"},
		{"Failed", "no space"},
	} {
		o := subjecttest.Ran(t, accident.kind)
		o.Judgement.Failures = []rundir.Problem{{Text: accident.cause}}
		s.ledger.noteAccident(o)
	}
	want := []string{"a test ran again after: Lost (n1 is silent)", "a test ran again after: Failed (no space)"}
	if !slices.Equal(s.ledger.result.Notes, want) {
		t.Errorf("the notes are %q, want %q", s.ledger.result.Notes, want)
	}
}
