package search

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// calibrated returns a search on a cluster that has every fault.
func calibrated(t *testing.T, plan harness.Plan) *search {
	t.Helper()
	return calibratedWith(t, plan, true)
}

func calibratedWith(t *testing.T, plan harness.Plan, durable bool) *search {
	t.Helper()
	var abilities []faultspec.Ability
	for _, fault := range schedule.Faults() {
		for _, name := range fault.About().Abilities() {
			abilities = append(abilities, faultspec.Ability{Name: name, How: "somehow"})
		}
	}
	if plan.Seed == 0 {
		plan.Seed = 1 // with a random one, a few dozen tests sometimes lack a fault
	}
	s := newSearch(Options{Plan: plan, Budget: time.Hour, Parallel: 1})
	s.described = harness.Description{Survey: schedule.Survey{"n1": abilities}, Durable: durable}
	s.started = time.Now()
	s.stop = func() {}
	s.system.Works = s.works
	count(s.reach.sizes, calibrationNodes, true)
	s.apply(reports.Calibration{Election: 300 * time.Millisecond, Latency: time.Millisecond, Throughput: 1000})
	return s
}

// ran returns a test with a directory, in which a kill took effect and these checkers had a finding.
func ran(t *testing.T, kind string, findings ...checkers.Result) *outcome {
	t.Helper()
	return &outcome{
		test: test{plan: harness.DefaultPlan()}, run: &reports.Run{Dir: t.TempDir()},
		judgement: &harness.Judgement{Kind: kind, Title: kind, Results: append(findings,
			checkers.Result{Checker: "faults", Verdict: checkers.Unknown, Evidence: &checkers.FaultsEvidence{ByName: map[string]int{"kill": 1}}},
			checkers.Result{Verdict: checkers.Valid, Evidence: &checkers.Statistics{
				Operations: map[string]checkers.Counts{"": {OK: 100}},
			}})},
	}
}

func invalid(checker string) checkers.Result {
	return checkers.Result{Checker: checker, Verdict: checkers.Invalid, Timed: checker == "liveness"}
}

func TestTheVerdictOfASearch(t *testing.T) {
	stalled := func(o *outcome) *outcome { o.wasOverloaded = true; return o }
	faultless := ran(t, "")
	faultless.judgement.Results = faultless.judgement.Results[1:]
	undecided := func() *outcome { return ran(t, "", checkers.Result{Checker: "statistics", Verdict: checkers.Unknown}) }
	defective := ran(t, "")
	defective.judgement.Failures = []rundir.Problem{{Kind: rundir.CheckerBug}}
	missed := func(faults checkers.FaultsEvidence) *outcome {
		return ran(t, "", checkers.Result{Checker: "faults", Verdict: checkers.Unknown, Evidence: &faults})
	}
	failed := func(kind rundir.ProblemKind) *outcome {
		o := ran(t, "")
		o.judgement.Failures = []rundir.Problem{{Kind: kind}}
		return o
	}
	stored := func(storage histories.Storage) *outcome {
		o := ran(t, "")
		o.run.History = []histories.Event{{Fault: &histories.Fault{Storage: []histories.Storage{storage}}}}
		return o
	}
	inData, nowhere := histories.Storage{Node: "n1", Used: true}, histories.Storage{Node: "n2"}
	outside := histories.Storage{Node: "n1", Used: true, ReadBack: []string{"/wal"}}
	weakened := ran(t, "", checkers.Result{Checker: "system-file", Verdict: checkers.Unknown})
	weakened.judgement.Mistake = "a template fails"
	excused := invalid("linearizability")
	excused.Beyond = "amnesia"
	for name, c := range map[string]struct {
		tests       []*outcome
		interrupted bool
		want        harness.Status
	}{
		"a decided test with a fault":   {tests: []*outcome{ran(t, "")}, want: harness.StatusValid},
		"no test":                       {want: harness.StatusUnknown},
		"no fault took effect":          {tests: []*outcome{faultless}, want: harness.StatusUnknown},
		"few undecided tests":           {tests: []*outcome{ran(t, ""), ran(t, ""), undecided()}, want: harness.StatusValid},
		"mostly undecided tests":        {tests: []*outcome{ran(t, ""), undecided(), undecided()}, want: harness.StatusUnknown},
		"an interruption":               {tests: []*outcome{ran(t, "")}, interrupted: true, want: harness.StatusUnknown},
		"a bug of a checker":            {tests: []*outcome{ran(t, ""), ran(t, ""), defective}, want: harness.StatusFailed},
		"a lost host":                   {tests: []*outcome{ran(t, ""), ran(t, ""), failed(rundir.HostLost)}, want: harness.StatusFailed},
		"a failure of the harness":      {tests: []*outcome{ran(t, ""), ran(t, ""), failed(rundir.HarnessFailed)}, want: harness.StatusFailed},
		"a node that failed":            {tests: []*outcome{ran(t, ""), ran(t, ""), failed(rundir.NodeFailed)}, want: harness.StatusValid},
		"a violation and a lost host":   {tests: []*outcome{failed(rundir.HostLost), ran(t, "crash", invalid("exits"))}, want: harness.StatusInvalid},
		"an excused violation":          {tests: []*outcome{ran(t, ""), ran(t, ""), ran(t, "stale-read", excused)}, want: harness.StatusUnknown},
		"no recovery":                   {tests: []*outcome{ran(t, "no-recovery", invalid("liveness"))}, want: harness.StatusInvalid},
		"no recovery under overload":    {tests: []*outcome{stalled(ran(t, "no-recovery", invalid("liveness")))}, want: harness.StatusUnknown},
		"a partition of unused links":   {tests: []*outcome{ran(t, ""), ran(t, ""), missed(checkers.FaultsEvidence{Bypassed: 1})}, want: harness.StatusUnknown},
		"state outside of the data":     {tests: []*outcome{stored(outside), stored(inData), ran(t, "")}, want: harness.StatusUnknown},
		"no node with data":             {tests: []*outcome{ran(t, ""), ran(t, ""), stored(nowhere)}, want: harness.StatusUnknown},
		"a proxy without data":          {tests: []*outcome{ran(t, ""), stored(inData), stored(nowhere)}, want: harness.StatusValid},
		"a mistake in the system file":  {tests: []*outcome{ran(t, ""), ran(t, ""), weakened}, want: harness.StatusUnknown},
		"a killed node that answers":    {tests: []*outcome{ran(t, ""), ran(t, ""), missed(checkers.FaultsEvidence{Escaped: 1})}, want: harness.StatusUnknown},
		"a crash beside it, overloaded": {tests: []*outcome{stalled(ran(t, "crash", invalid("liveness"), invalid("exits")))}, want: harness.StatusInvalid},
	} {
		s := calibrated(t, harness.DefaultPlan())
		for _, o := range c.tests {
			s.record(o)
		}
		if s.conclude(c.interrupted); s.result.Status != int(c.want) {
			t.Errorf("%s: %s (%s), want %s", name, s.result.Verdict, s.result.Headline, c.want)
		}
	}
}

func TestAnUnconfirmedTimeoutMakesAnOtherwiseValidSearchUnknown(t *testing.T) {
	s, suspect := calibrated(t, harness.DefaultPlan()), ran(t, "no-recovery", invalid("liveness"))
	suspect.wasOverloaded = true
	for _, o := range []*outcome{ran(t, ""), ran(t, ""), suspect} {
		s.record(o)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // so that it is not repeated
	err := s.confirm(ctx)
	if s.conclude(false); err != nil || s.result.Status != int(harness.StatusUnknown) || !files.Exists(suspect.run.Dir) {
		t.Errorf("%+v, %v", s.result, err)
	}
}

func TestAViolationCountsInSpiteOfALaterError(t *testing.T) {
	for _, ended := range []error{nil, errors.New("the disk is full")} {
		s := calibrated(t, harness.DefaultPlan())
		s.Plan.Runs = t.TempDir()
		s.result.Dir = filepath.Join(s.Plan.Runs, "gone", "away") // so that the result cannot be saved either
		s.record(ran(t, ""))
		if result, err := s.finish(t.Context(), ended); err == nil {
			t.Errorf("without a violation: %+v", result)
		}
		s.record(ran(t, "crash", invalid("exits")))
		result, err := s.finish(t.Context(), ended)
		if err != nil || result.Status != int(harness.StatusInvalid) || len(result.Notes) == 0 {
			t.Errorf("after %v: %+v, %v", ended, result, err)
		}
	}
}

func TestANodeThatASimulationHasLostCountsInAnInterruptedTest(t *testing.T) {
	for cluster, want := range map[string]harness.Status{"local": harness.StatusValid, "virtual": harness.StatusFailed} {
		plan := harness.DefaultPlan()
		plan.Cluster = cluster
		s, last := calibrated(t, plan), ran(t, "")
		last.interrupted = true
		last.judgement.Failures = []rundir.Problem{{Kind: rundir.HostLost}}
		if status, headline := concluded(t, s, last); status != want {
			t.Errorf("%s: %s", cluster, headline)
		}
	}
}

func TestANamedFaultMustTakeEffect(t *testing.T) {
	for named, want := range map[string]harness.Status{"kill": harness.StatusValid, "kill,clock": harness.StatusUnknown} {
		plan := harness.DefaultPlan()
		plan.Nemesis = strings.Split(named, ",")
		s := calibrated(t, plan)
		s.record(ran(t, ""))
		if s.conclude(false); s.result.Status != int(want) {
			t.Errorf("%s: %s", named, s.result.Headline)
		}
	}
}

func TestOnlyTheFirstRunOfEachKindIsKept(t *testing.T) {
	s, stops := calibrated(t, harness.DefaultPlan()), 0
	s.Collect, s.stop = true, func() { stops++ }
	var kept []bool
	for _, o := range []*outcome{
		ran(t, ""), ran(t, ""), ran(t, "stale-read", invalid("linearizability")), ran(t, "crash", invalid("exits")),
		ran(t, "stale-read", invalid("sessions")),
	} {
		s.record(o)
		kept = append(kept, files.Exists(o.run.Dir))
	}
	if f := s.result.Failures; !slices.Equal(kept, []bool{true, false, true, true, false}) || len(f) != 2 || f[0].Tests != 2 || stops > 0 {
		t.Errorf("kept %v, %d stops, failures %+v", kept, stops, f)
	}
	s.Collect = false
	if s.record(ran(t, "lost-write", invalid("linearizability"))); stops != 1 {
		t.Error("the search continues after a violation")
	}
}

func TestCrashesWithDifferentMessagesAreDifferentFailures(t *testing.T) {
	s := calibrated(t, harness.DefaultPlan())
	for _, line := range []string{"panic: index 7 is compacted", "panic: index 12 is compacted", "panic: term 3 went back"} {
		crash := invalid("exits")
		crash.Evidence = &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Exit: &histories.Exit{Tail: []string{line}}}}}
		s.record(ran(t, "crash", crash))
	}
	if f := s.result.Failures; len(f) != 2 || f[0].Tests != 2 {
		t.Errorf("%+v", f)
	}
}

func TestOnlyTheNamedCheckersCount(t *testing.T) {
	s := calibrated(t, harness.DefaultPlan())
	s.By = []string{"watch"}
	s.record(ran(t, "crash", invalid("exits")))
	s.record(ran(t, "watch", invalid("exits"), invalid("watch")))
	if f := s.result.Failures; len(f) != 1 || f[0].Checker != "watch" {
		t.Errorf("%+v", f)
	}
}

func TestAnIgnoredViolationIsUndecidedAndNarrowsNothing(t *testing.T) {
	s := calibrated(t, harness.DefaultPlan())
	s.system.MaxValueSize = 1 << 20
	other := ran(t, "crash", invalid("exits"))
	other.ignored = true
	other.plan.ValueSize = 1 << 20
	s.record(other)
	if len(s.result.Failures) > 0 || len(s.result.Undecided) != 1 || s.system.MaxValueSize != 1<<20 {
		t.Errorf("%+v, values of %d bytes", s.result, s.system.MaxValueSize)
	}
}

// drawnFaults returns the faults of many tests.
func drawnFaults(t *testing.T, s *search) map[string]bool {
	t.Helper()
	drawn := make(map[string]bool)
	for range 30 {
		next, err := s.draw()
		plan, faults := next.plan, next.faults
		if err != nil {
			t.Fatal(err)
		}
		if len(faults.Steps) == 0 { // the run draws them
			maps.Copy(drawn, lists.Set(plan.Nemesis))
		}
		for _, step := range faults.Steps {
			drawn[step.Fault] = true
		}
	}
	return drawn
}

func TestASystemWithoutDataIsNotKilledUnlessTheUserAsks(t *testing.T) {
	testenv.Slow(t)
	s := calibrated(t, harness.DefaultPlan())
	if drawn := drawnFaults(t, s); !drawn["kill"] || !drawn["power-failure"] || drawn["upgrade"] {
		t.Errorf("with data: %v", drawn)
	}
	plan := harness.DefaultPlan()
	drawn := drawnFaults(t, calibratedWith(t, plan, false))
	for _, fault := range slices.Concat(schedule.FaultsIn("kill"), schedule.FaultsIn("disk"), []string{"memory"}) {
		if drawn[fault] || !drawn["partition"] {
			t.Errorf("without data, %s: %v", fault, drawn)
		}
	}
	for _, entries := range [][]string{plan.Nemesis, {"all"}} {
		swarm := plan
		swarm.Swarm, swarm.Nemesis = true, entries
		drawn := drawnFaults(t, calibratedWith(t, swarm, false))
		if drawn["kill"] || drawn["disk"] || drawn["all"] || !drawn["partition"] || !drawn["pause"] {
			t.Errorf("--swarm with %v: %v", entries, drawn)
		}
	}
	for entry, want := range map[string]bool{"kill": true, "all": false} {
		if plan.Nemesis = []string{entry}; drawnFaults(t, calibratedWith(t, plan, false))["kill"] != want {
			t.Errorf("--nemesis %s: kills are not %t", entry, want)
		}
	}
}

func TestTheFirstTestIsTheUsualOneUnlessTheUserChoosesTheFaults(t *testing.T) {
	first, err := calibrated(t, harness.DefaultPlan()).draw()
	plan, faults := first.plan, first.faults
	if err != nil || len(faults.Steps) > 0 || plan.NemesisInterval != 900*time.Millisecond || plan.Nodes != 3 ||
		!slices.Equal(plan.Nemesis, harness.DefaultPlan().Nemesis) {
		t.Errorf("%+v, %v", plan, err)
	}
	chosen := harness.DefaultPlan()
	chosen.Nemesis = []string{"clock"}
	if first, err := calibrated(t, chosen).draw(); err != nil || !first.faults.Uses("clock") {
		t.Errorf("%+v, %v", first.faults, err)
	}
}

func TestTheThirdTestInRealTimeHasOnlyOrderlyStopsIfTheSystemKeepsItsData(t *testing.T) {
	for _, isDurable := range []bool{true, false} {
		s := calibratedWith(t, harness.DefaultPlan(), isDurable)
		s.drawnTests = 2
		third, err := s.draw()
		if err != nil || len(third.faults.Steps) == 0 {
			t.Fatalf("%+v, %v", third, err)
		}
		for _, step := range third.faults.Steps {
			if (step.Fault == "term") != isDurable {
				t.Errorf("with durable data %t, it has the fault %s", isDurable, step.Fault)
			}
		}
	}
}

func TestTheSecondTestInVirtualTimeHasOnlyPowerFailures(t *testing.T) {
	onlyPowerFailures := func(kind timing, hasData bool) bool {
		s := calibrated(t, harness.DefaultPlan())
		s.timing = kind
		s.system.Works = func(fault schedule.Fault, _ schedule.Params) bool {
			return hasData || fault.About().GroupName() != "disk"
		}
		s.drawnTests = 1
		second, err := s.draw()
		if err != nil || !second.faults.HasFaults() {
			t.Fatalf("%+v, %v", second, err)
		}
		steps := second.faults.Steps
		if len(steps) == 0 { // it has a script
			return false
		}
		hasOthers := slices.ContainsFunc(steps, func(s schedule.Step) bool { return s.Fault != "power-failure" })
		return !hasOthers && steps[0].Target == schedule.All && steps[0].Params["lost"] == faultspec.PowerPages
	}
	if !onlyPowerFailures(virtualTime, true) {
		t.Error("it has other faults, or does not begin with lost pages on all nodes")
	}
	if onlyPowerFailures(virtualTime, false) || onlyPowerFailures(realTime, true) {
		t.Error("so has that of a system without data, or that of a search in real time")
	}
}

func TestTestsWithManyGroupsGetOnlyAPartOfASearchInVirtualTime(t *testing.T) {
	testenv.Slow(t)
	mostGroups := func(took time.Duration) (most int) {
		s := calibrated(t, harness.DefaultPlan())
		s.timing = virtualTime
		s.started = time.Now().Add(-10 * time.Minute)
		s.system.MaxGroups = 64
		s.system.Groups = func(int, string) explore.Groups { return explore.Groups{} }
		s.withManyGroups = took
		for range 100 {
			most = max(most, s.drawSeed(s.nextSeed(), 0).plan.Groups)
		}
		return most
	}
	if early, late := mostGroups(time.Minute), mostGroups(3*time.Minute); early <= fewGroups || late != fewGroups {
		t.Errorf("at most %d groups after a tenth of the time, and %d after a third", early, late)
	}
}

func TestTheThirdTestHasSeveralGroupsWithFrequentSnapshots(t *testing.T) {
	third := func(plan harness.Plan, maxGroups int) harness.Plan {
		s := calibrated(t, plan)
		s.system.MaxGroups = maxGroups
		s.system.Settings = []explore.Setting{{Name: "snapshot-entries", Values: []string{"1000", "200", "8", "1"}}}
		s.describeSystem()
		s.drawnTests = groupsAt - 1
		return s.drawSeed(s.nextSeed(), 0).plan
	}
	plan := third(harness.DefaultPlan(), 6)
	if plan.Groups != 6 || plan.ExtraClients || !slices.Equal(plan.Settings, []string{"snapshot-entries=8"}) {
		t.Errorf("%+v", plan)
	}
	if groups := third(harness.DefaultPlan(), 0).Groups; groups != 0 {
		t.Errorf("a system with a fixed number of groups gets %d", groups)
	}
	chosen := harness.DefaultPlan()
	chosen.Groups = 2
	if groups := third(chosen, 6).Groups; groups != 2 {
		t.Errorf("%d groups instead of the 2 that the user has chosen", groups)
	}
}

func TestShardsShareNoTest(t *testing.T) {
	seen := make(map[uint64]bool)
	for shard := 1; shard <= 3; shard++ {
		s := &search{Options: Options{Plan: harness.Plan{Seed: 7}, Shard: shard, Shards: 3}}
		for range 10 {
			seen[s.nextSeed()] = true
		}
	}
	if len(seen) != 30 {
		t.Errorf("%d different seeds of 30", len(seen))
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
		return []histories.Event{{Time: 400 * ms, Process: histories.Observer, Node: node, Status: &histories.Status{Role: "leader"}}}
	}
	for name, c := range map[string]struct {
		during []histories.Event
		want   time.Duration
	}{
		"a write": {op("write", 200*ms, 600*ms), 500 * ms}, "a new leader": {leads("n2"), 300 * ms},
		"a read": {op("read", 200*ms, 600*ms), 0}, "an earlier write": {op("write", 50*ms, 110*ms), 0},
		"the old leader": {leads("n1"), 0},
	} {
		got, recovered := longestOutage(slices.Concat([]histories.Event{fault(100*ms, histories.TookEffect)}, c.during,
			[]histories.Event{fault(time.Second, histories.Heal)}))
		if got != c.want || recovered != (c.want > 0) {
			t.Errorf("%s: %s, %t", name, got, recovered)
		}
	}
}

func TestLinesThatDifferInNumbersHaveOneTemplate(t *testing.T) {
	for _, lines := range [][3]string{ // two of a kind, and another
		{
			"2026-01-02 10:00:00.1 I | raft: 8e9e05c5 became leader at term 2",
			"2026-01-03 11:30:00.7 I | raft: 91bc3c39 became leader at term 17",
			"2026-01-03 11:30:00.7 I | raft: 91bc3c39 became follower at term 17",
		},
		{
			`{"ts":1.5,"msg":"saved snapshot (a+b)","path":"/tmp/n1/snap","index":10}`,
			`{"ts":2.5,"msg":"saved snapshot (a+b)","path":"/tmp/n2/snap","index":20}` + "\r",
			`{"ts":2.5,"msg":"sent snapshot (a+b)","path":"/tmp/n2/snap","index":20}`,
		},
		{"节点 3 成为 领导者", "节点 12 成为 领导者", "节点 3 成为 跟随者"},
	} {
		template := templateOf(lines[0])
		pattern := regexp.MustCompile(template)
		if template != templateOf(lines[1]) || !pattern.MatchString(lines[1]) || pattern.MatchString(lines[2]) {
			t.Errorf("%q has the template %q", lines[0], template)
		}
	}
}

func FuzzATemplateMatchesItsLine(f *testing.F) {
	f.Add("n1 became leader [term=3] (a.b) \xff\x1b[0m")
	f.Fuzz(func(t *testing.T, line string) {
		line = strings.ReplaceAll(line, "\n", " ")
		if template := templateOf(line); !regexp.MustCompile(template).MatchString(line) {
			t.Errorf("%q does not match %q", template, line)
		}
	})
}

func TestRareLinesAreTriggersAndSecretsAreNot(t *testing.T) {
	o, c := ran(t, ""), newReached()
	log := filepath.Join(o.run.Dir, "db.log")
	text := strings.Repeat("sent heartbeat 1\n", 50) + "installing snapshot 7\nlogin with password=correcthorse\n"
	if err := os.WriteFile(log, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	o.run.Logs = map[string]string{"n1": log}
	c.add(o, observe(o, nil), time.Second)
	rare := schedule.Trigger{Log: "installing.+snapshot"}
	causes := [][]string{{"kill"}}
	want := []explore.Event{
		{Trigger: rare, Count: 1, Causes: causes},
		{Trigger: schedule.Trigger{Log: "sent.+heartbeat"}, Count: 50, Causes: causes},
	}
	if got := c.events(); !reflect.DeepEqual(got, want) || c.Snapshots != 1 {
		t.Errorf("%+v, %d snapshots", got, c.Snapshots)
	}

	o.run.Logs, o.faults.Steps = nil, []schedule.Step{{When: &rare}}
	o.run.History = []histories.Event{{Fault: &histories.Fault{ID: 1, Phase: histories.Missed}}}
	if c.add(o, observe(o, nil), time.Second); c.events()[0].Count <= 1 {
		t.Error("an event that did not happen is still as attractive")
	}
}

func TestALineHasTheFewestCausesThatWereSeenAndAStartIsNone(t *testing.T) {
	f := frequency{calm: calibrationNodes} // each node logs it when it starts
	f.addCause([]string{"pause"}, 5, 5)
	f.addCause([]string{"clock", "kill"}, 6, 5)
	f.addCause([]string{"kill"}, 4, 3)
	f.addCause([]string{"kill", "packet"}, 9, 3)
	f.addCause([]string{"remove"}, 9, 3)
	if want := [][]string{{"kill"}, {"remove"}}; !reflect.DeepEqual(f.causes, want) {
		t.Error(f.causes)
	}
}

func TestAQuarterOfTheTestsHasAbsencesIfANodeCanMissASnapshotOrAChangeOfTheMembers(t *testing.T) {
	for _, c := range []struct {
		low     string
		members bool
		want    int
	}{{"", false, 0}, {"5", false, 2}, {"", true, 2}} {
		s := calibrated(t, harness.DefaultPlan())
		s.system.Settings = []explore.Setting{{Name: "snapshot-entries", Values: []string{"5"}, Low: c.low}}
		s.system.Works = func(f schedule.Fault, _ schedule.Params) bool { return c.members || !f.About().ChangesMembers() }
		tests := 0
		for s.drawnTests = range uint64(basicEvery) {
			if s.hasAbsences() {
				tests++
			}
		}
		if tests != c.want {
			t.Errorf("%+v: %d tests", c, tests)
		}
	}
}

func TestTheLimitsFollowTheElectionTimeout(t *testing.T) {
	for pace, want := range map[float64]time.Duration{0.1: 24 * time.Second, 1: time.Minute, 2: 2 * time.Minute} {
		plan := harness.DefaultPlan()
		plan.ReadyLimit = time.Second // set by the user
		s := calibrated(t, plan)
		s.system.Settings = []explore.Setting{{Name: "tick", Values: []string{"1"}, Pace: []float64{pace}}}
		plan.RecoveryLimit = time.Minute
		if s.scaleLimits(&plan, 1); plan.RecoveryLimit != want || plan.ReadyLimit != time.Second {
			t.Errorf("at a pace of %g the limits are %s and %s", pace, plan.RecoveryLimit, plan.ReadyLimit)
		}
	}
}

func TestTheFirstTestWithAbsencesHasWatchesIfTheSystemHas(t *testing.T) {
	for _, workloads := range [][]string{{"watch", "register", "set"}, {"register"}} {
		s := calibrated(t, harness.DefaultPlan())
		s.system.Workloads = workloads
		s.system.Works = s.described.Works
		s.drawnTests = s.timing.absencesAt[0]
		for seed := range uint64(4) {
			if got := s.drawSeed(seed, 0).plan.Workload; got != workloads[0] {
				t.Errorf("%v, seed %d: %s", workloads, seed, got)
			}
		}
	}
}

func TestTheFirstAccidentOfEachKindIsNotedWithItsCause(t *testing.T) {
	s := newSearch(Options{Plan: harness.DefaultPlan()})
	for _, accident := range [][2]string{{"Lost", "n1 is silent"}, {"Lost", "n2 is silent"}, {"Failed", "no space"}} {
		o := ran(t, accident[0])
		o.judgement.Failures = []rundir.Problem{{Text: accident[1]}}
		s.noteAccident(o)
	}
	want := []string{"a test ran again after: Lost (n1 is silent)", "a test ran again after: Failed (no space)"}
	if !slices.Equal(s.result.Notes, want) {
		t.Errorf("the notes are %q, want %q", s.result.Notes, want)
	}
}
