package drawn

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/sizes"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// noProgress is a search whose tests have shown nothing yet.
type noProgress struct{}

func (noProgress) Events() []explore.Event     { return nil }
func (noProgress) Faults() map[string]int      { return nil }
func (noProgress) MeanOverhead() time.Duration { return 0 }
func (noProgress) Slowness() float64           { return 0 }
func (noProgress) LeaveOut(string)             {}

// newSource returns the source of a calibrated search with an hour of budget, which has drawn no test yet.
func newSource(plan plans.Plan, isDurable bool) *Source {
	return New(subjecttest.Calibrated(harness.Runner{}, plan, isDurable), noProgress{})
}

func TestOnlyALongSearchInRealTimeDrawsAPreload(t *testing.T) {
	// afterTest lets a source observe a test with the first preload, in which the given problems have occurred.
	afterTest := func(problems ...rundir.Problem) func(*Source) {
		return func(s *Source) {
			o := subjecttest.Ran(t, "")
			o.Plan.Preload = maxFirstPreload
			o.Facts.Failures = problems
			o.Judgement.Failures = problems
			s.preloads.drawn++
			s.Observe(o)
		}
	}
	for name, c := range map[string]struct {
		change func(*Source)
		want   sizes.Bytes
	}{
		"long":           {change: func(*Source) {}, want: maxFirstPreload},
		"short":          {change: func(s *Source) { s.subject.Budget = 2 * time.Minute }, want: 0},
		"virtual":        {change: func(s *Source) { s.subject.Timing = subject.TimingOf("virtual") }, want: 0},
		"turned off":     {change: func(s *Source) { s.subject.Set = s.subject.Set.With(plankey.Preload) }, want: 0},
		"over its share": {change: func(s *Source) { s.preloads.took = time.Hour }, want: 0},
		"accepted":       {change: afterTest(), want: 2 * maxFirstPreload},
		"refused": {
			change: afterTest(rundir.Problem{Kind: rundir.PreloadFailed}),
			want:   maxFirstPreload / refusalDivisor,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSource(plans.Default(), true /* isDurable */)
			// With entries of this size, the first preload reaches its upper bound.
			s.subject.System.PreloadEntrySize = 32 << 10
			s.subject.DrawnTests = preloadAt - 1
			c.change(s)
			plan := s.drawSeed(s.subject.NextSeed(), 0 /* overhead */).Plan
			if c.want > 0 && !slices.Contains(plan.ProbeFaults, faultspec.ProbeKill) {
				t.Errorf("the probes are %q, want one that restarts all nodes", plan.ProbeFaults)
			}
			if got := plan.Preload; got != c.want {
				t.Errorf("the preload is %s, want %s", got, c.want)
			}
		})
	}
}

// slowProgress is a search whose tests have taken some times as long as their histories.
type slowProgress struct {
	noProgress
	slowness float64
}

func (p slowProgress) Slowness() float64 { return p.slowness }

func TestASlowSimulationGetsShorterTests(t *testing.T) {
	for name, c := range map[string]struct {
		cluster           string
		slowness          float64
		overhead          time.Duration
		shortest, longest time.Duration
		hasBacklog        bool
	}{
		"real time":       {"local", 20, time.Minute, 210 * time.Second, 15 * time.Minute, true},
		"fast simulation": {plans.Virtual, 0.01, 0, minLength, 15 * time.Minute, true},
		"slow simulation": {plans.Virtual, 20, time.Minute, minLength, 45 * time.Second, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSource(plans.Default(), true /* isDurable */)
			s.subject.Timing = subject.TimingOf(c.cluster)
			s.subject.DrawnTests = earlyTests + 1
			s.progress = slowProgress{slowness: c.slowness}
			if shortest, longest := s.lengthBounds(c.overhead); shortest != c.shortest || longest != c.longest {
				t.Errorf("a test lasts from %s to %s, want from %s to %s", shortest, longest, c.shortest, c.longest)
			}
			system := s.subject.System
			s.adaptToPosition(&system, 1)
			if hasBacklog := system.BacklogRate > 0; hasBacklog != c.hasBacklog {
				t.Errorf("a test may have a backlog: %t, want %t", hasBacklog, c.hasBacklog)
			}
		})
	}
}

func TestASearchDrawsEachDeclaredSizeAndNoOther(t *testing.T) {
	s := newSource(plans.Default(), true /* isDurable */)
	s.subject.System.Sizes = []int{1, 4, 9}
	seen := make(map[int]bool)
	// With the fixed seed of the search, two cycles are enough for each size to occur.
	for range 2 * subject.BasicEvery {
		next, err := s.Next()
		if err != nil {
			t.Fatal(err)
		}
		seen[next.Plan.Nodes] = true
	}
	if got, want := slices.Sorted(maps.Keys(seen)), []int{1, 4, 9}; !slices.Equal(got, want) {
		t.Errorf("the sizes are %v, want %v", got, want)
	}
}

// drawnFaults returns the faults of many tests.
func drawnFaults(t *testing.T, s *Source) map[string]bool {
	t.Helper()
	drawn := make(map[string]bool)
	// With the fixed seed of the search, this many tests have every fault that the callers look for.
	const tests = 30
	for range tests {
		next, err := s.Next()
		if err != nil {
			t.Fatal(err)
		}
		plan, faults := next.Plan, next.Faults
		if len(faults.Steps) == 0 {
			// The run draws the faults itself.
			maps.Copy(drawn, lists.Set(plan.Nemesis))
		}
		for _, step := range faults.Steps {
			drawn[step.Fault] = true
		}
	}
	return drawn
}

// checkFaults checks that a source draws each of the wanted faults, and none of the unwanted ones.
func checkFaults(t *testing.T, s *Source, wanted, unwanted []string) {
	t.Helper()
	drawn := drawnFaults(t, s)
	for _, fault := range wanted {
		if !drawn[fault] {
			t.Errorf("the faults are %v, want %s among them", drawn, fault)
		}
	}
	for _, fault := range unwanted {
		if drawn[fault] {
			t.Errorf("the faults are %v, want no %s", drawn, fault)
		}
	}
}

func TestASystemWithDataIsKilled(t *testing.T) {
	testenv.Slow(t)
	s := newSource(plans.Default(), true /* isDurable */)
	checkFaults(t, s, []string{"kill", "power-failure"}, []string{"upgrade"})
}

func TestASystemWithoutDataIsNotKilled(t *testing.T) {
	testenv.Slow(t)
	mayEndProcess := slices.Concat(schedule.FaultsIn("kill"), schedule.FaultsIn("disk"), []string{"memory"})
	checkFaults(t, newSource(plans.Default(), false /* isDurable */), []string{"partition"}, mayEndProcess)
}

func TestASwarmDoesNotKillASystemWithoutData(t *testing.T) {
	testenv.Slow(t)
	for name, entries := range map[string][]string{"default": plans.Default().Nemesis, "all": {"all"}} {
		t.Run(name, func(t *testing.T) {
			plan := plans.Default()
			plan.Swarm = true
			plan.Nemesis = entries
			s := newSource(plan, false /* isDurable */)
			checkFaults(t, s, []string{"partition", "pause"}, []string{"kill", "disk", "all"})
		})
	}
}

func TestASystemWithoutDataIsKilledOnlyIfTheUserNamesTheFault(t *testing.T) {
	testenv.Slow(t)
	for entry, want := range map[string]bool{"kill": true, "all": false} {
		t.Run(entry, func(t *testing.T) {
			plan := plans.Default()
			plan.Nemesis = []string{entry}
			if got := drawnFaults(t, newSource(plan, false /* isDurable */))["kill"]; got != want {
				t.Errorf("--nemesis %s has kills: %t, want %t", entry, got, want)
			}
		})
	}
}

func TestTheFirstTestIsTheBasicOne(t *testing.T) {
	s := newSource(plans.Default(), true /* isDurable */)
	first, err := s.Next()
	if err != nil {
		t.Fatal(err)
	}
	if len(first.Faults.Steps) != 0 {
		t.Errorf("the steps are %+v, want none", first.Faults.Steps)
	}
	if got, want := first.Plan.Nemesis, plans.Default().Nemesis; !slices.Equal(got, want) {
		t.Errorf("the faults are %q, want %q", got, want)
	}
	if got, want := first.Plan.NemesisInterval, 3*s.subject.System.Election; got != want {
		t.Errorf("the interval of the faults is %s, want three elections, or %s", got, want)
	}
	if got := first.Plan.Nodes; got != subject.CalibrationNodes {
		t.Errorf("the test has %d nodes, want %d", got, subject.CalibrationNodes)
	}
}

func TestTheFirstTestHasTheFaultsThatTheUserHasChosen(t *testing.T) {
	plan := plans.Default()
	plan.Nemesis = []string{"clock"}
	first, err := newSource(plan, true /* isDurable */).Next()
	if err != nil {
		t.Fatal(err)
	}
	if !first.Faults.Uses("clock") {
		t.Errorf("the faults are %+v, want a clock fault", first.Faults)
	}
}

func TestTheThirdTestInRealTimeHasOnlyOrderlyStopsIfTheSystemKeepsItsData(t *testing.T) {
	for _, isDurable := range []bool{true, false} {
		t.Run(fmt.Sprintf("isDurable=%v", isDurable), func(t *testing.T) {
			s := newSource(plans.Default(), isDurable)
			s.subject.DrawnTests = groupsAt - 1
			third, err := s.Next()
			if err != nil {
				t.Fatal(err)
			}
			if len(third.Faults.Steps) == 0 {
				t.Fatalf("got %+v, want a test with steps", third)
			}
			for _, step := range third.Faults.Steps {
				if got := step.Fault == orderlyStop; got != isDurable {
					t.Errorf("the fault %s is an orderly stop: %t, want %t", step.Fault, got, isDurable)
				}
			}
		})
	}
}

func TestTheSecondTestInVirtualTimeHasOnlyPowerFailures(t *testing.T) {
	for name, c := range map[string]struct {
		cluster       string
		hasDiskFaults bool
		want          bool
	}{
		"virtual time":        {cluster: "virtual", hasDiskFaults: true, want: true},
		"without disk faults": {cluster: "virtual", hasDiskFaults: false, want: false},
		"real time":           {cluster: "local", hasDiskFaults: true, want: false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSource(plans.Default(), true /* isDurable */)
			s.subject.Timing = subject.TimingOf(c.cluster)
			s.subject.System.Works = func(fault schedule.Fault, _ schedule.Params) bool {
				return c.hasDiskFaults || fault.About().Group != "disk"
			}
			s.subject.DrawnTests = powerFailuresAt - 1
			second, err := s.Next()
			if err != nil {
				t.Fatal(err)
			}
			if !second.Faults.HasFaults() {
				t.Fatalf("got %+v, want a test with faults", second)
			}
			steps := second.Faults.Steps
			if got := isPowerFailureTest(steps); got != c.want {
				t.Errorf("isPowerFailureTest(%+v) = %t, want %t", steps, got, c.want)
			}
		})
	}
}

// isPowerFailureTest reports whether all steps are power failures, and the first one loses pages on all nodes. It
// returns false for a test with a script, which has no steps.
func isPowerFailureTest(steps []schedule.Step) bool {
	isOtherFault := func(step schedule.Step) bool { return step.Fault != powerFailure }
	if len(steps) == 0 || slices.ContainsFunc(steps, isOtherFault) {
		return false
	}
	return steps[0].Target == schedule.All && steps[0].Params["lost"] == faultspec.PowerPages
}

func TestTestsWithManyGroupsGetOnlyAPartOfASearchInVirtualTime(t *testing.T) {
	testenv.Slow(t)
	mostGroups := func(took time.Duration) (most int) {
		s := newSource(plans.Default(), true /* isDurable */)
		s.subject.Timing = subject.TimingOf("virtual")
		s.subject.Started = time.Now().Add(-10 * time.Minute)
		s.subject.System.MaxGroups = 64
		s.subject.System.Groups = func(int, string) explore.Groups { return explore.Groups{} }
		s.manyGroupsTook = took
		// Most of these tests come after earlyTests, so some of them can draw many groups.
		const tests = 100
		for range tests {
			most = max(most, s.drawSeed(s.subject.NextSeed(), 0 /* overhead */).Plan.Groups)
		}
		return most
	}
	// The search has run for ten minutes, so the share of these tests is two minutes.
	if got := mostGroups(time.Minute); got <= fewGroups {
		t.Errorf("within their share, the tests have up to %d groups, want more than %d", got, fewGroups)
	}
	if got := mostGroups(3 * time.Minute); got != fewGroups {
		t.Errorf("beyond their share, the tests have up to %d groups, want %d", got, fewGroups)
	}
}

func TestTheThirdTestHasSeveralGroupsWithFrequentSnapshots(t *testing.T) {
	third := func(plan plans.Plan, maxGroups int) plans.Plan {
		s := newSource(plan, true /* isDurable */)
		s.subject.System.MaxGroups = maxGroups
		s.subject.System.Settings = []explore.Setting{{Name: "snapshot-entries", Values: []string{"1000", "200", "8", "1"}}}
		s.subject.DescribeSystem()
		s.subject.DrawnTests = groupsAt - 1
		return s.drawSeed(s.subject.NextSeed(), 0 /* overhead */).Plan
	}
	plan := third(plans.Default(), 6)
	if plan.Groups != 6 {
		t.Errorf("the test has %d groups, want 6", plan.Groups)
	}
	if plan.ExtraClients {
		t.Error("the test has extra clients, want none")
	}
	// Of the values of the setting, 8 is nearest to subject.MinThreshold.
	if want := []string{"snapshot-entries=8"}; !slices.Equal(plan.Settings, want) {
		t.Errorf("the settings are %q, want %q", plan.Settings, want)
	}
	if groups := third(plans.Default(), 0).Groups; groups != 0 {
		t.Errorf("a system with a fixed number of groups gets %d, want 0", groups)
	}
	chosen := plans.Default()
	chosen.Groups = 2
	if groups := third(chosen, 6).Groups; groups != 2 {
		t.Errorf("got %d groups, want the 2 that the user has chosen", groups)
	}
}

func TestAQuarterOfTheTestsHasAbsencesIfANodeCanMissASnapshotOrAChangeOfTheMembers(t *testing.T) {
	for _, c := range []struct {
		// low is the value of the setting that makes snapshots frequent, or empty if there is none.
		low string
		// members is true if the members can be changed.
		members bool
		// want is the number of tests with absences in one cycle.
		want int
	}{
		{want: 0},
		{low: "5", want: 2},
		{members: true, want: 2},
	} {
		t.Run(fmt.Sprintf("low=%v,members=%v", c.low, c.members), func(t *testing.T) {
			s := newSource(plans.Default(), true /* isDurable */)
			s.subject.System.Settings = []explore.Setting{{Name: "snapshot-entries", Values: []string{"5"}, Low: c.low}}
			s.subject.System.Works = func(f schedule.Fault, _ schedule.Params) bool {
				return c.members || !f.About().ChangesMembers()
			}
			tests := 0
			for position := range uint64(subject.BasicEvery) {
				s.subject.DrawnTests = position
				if s.hasAbsences() {
					tests++
				}
			}
			if tests != c.want {
				t.Errorf("%d of %d tests have absences, want %d", tests, subject.BasicEvery, c.want)
			}
		})
	}
}

func TestTheLimitsFollowTheElectionTimeout(t *testing.T) {
	// The limit of a minute is multiplied by the pace, but by no less than minLimitFactor, which leaves 24s.
	for pace, want := range map[float64]time.Duration{0.1: 24 * time.Second, 1: time.Minute, 2: 2 * time.Minute} {
		t.Run(fmt.Sprintf("pace=%v", pace), func(t *testing.T) {
			plan := plans.Default()
			// A limit that the user has set must stay.
			plan.ReadyLimit = time.Second
			s := newSource(plan, true /* isDurable */)
			s.subject.System.Settings = []explore.Setting{{Name: "tick", Values: []string{"1"}, Pace: []float64{pace}}}
			plan.RecoveryLimit = time.Minute
			s.scaleLimits(&plan, 1)
			if plan.RecoveryLimit != want {
				t.Errorf("the recovery limit is %s, want %s", plan.RecoveryLimit, want)
			}
			if plan.ReadyLimit != time.Second {
				t.Errorf("the ready limit is %s, want 1s", plan.ReadyLimit)
			}
		})
	}
}

func TestTheFirstTestWithAbsencesHasWatchesIfTheSystemSupportsThem(t *testing.T) {
	for _, workloads := range [][]string{{"watch", "register", "set"}, {"register"}} {
		t.Run(workloads[0], func(t *testing.T) {
			s := newSource(plans.Default(), true /* isDurable */)
			s.subject.System.Workloads = workloads
			s.subject.System.Works = s.subject.Described.Works
			s.subject.DrawnTests = s.subject.Timing.AbsencesAt[0]
			// A single seed could draw the wanted workload by luck.
			const seeds uint64 = 4
			for seed := range seeds {
				if got := s.drawSeed(seed, 0 /* overhead */).Plan.Workload; got != workloads[0] {
					t.Errorf("%v, seed %d: the workload is %s, want %s", workloads, seed, got, workloads[0])
				}
			}
		})
	}
}

func TestDenseTestsAreOfferedUnlessTheUserHasChosenTheFaults(t *testing.T) {
	withFaults := plans.Default()
	withFaults.Nemesis = []string{"kill"}
	if offers := newSource(withFaults, true /* isDurable */).Offers(); len(offers) != 1 {
		t.Errorf("with --nemesis there are %d offers, want only the ordinary one", len(offers))
	}
	for _, isDurable := range []bool{false, true} {
		offers := newSource(plans.Default(), isDurable).Offers()
		crashes := offers[1+slices.Index(explore.Focuses, explore.OnCrashes)]
		if test, err := crashes.Make(); err != nil || (test != nil) != isDurable {
			t.Errorf("a system that keeps its data: %t, gets the dense crashes %v: %v", isDurable, test, err)
		}
	}
}
