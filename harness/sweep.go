package harness

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/search/coverage"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/simulation/reference"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Sweep simulates a plan with many seeds, on all processors.
type Sweep struct {
	Plan    Plan // its seed is the first one
	Seeds   uint64
	Collect bool // do not stop at the first seed that is invalid, or for which the harness failed
	// IsSet reports whether a key of the plan is the same for all seeds. Each seed draws the other keys that a search
	// varies, such as the workload, the nodes and the faults. A drawn test can be too extreme to be decided, and then
	// its seed runs the plan as it is. That can find a violation, but it does not count towards the decided half of the
	// seeds. Nil: all keys are set.
	//
	// Unless it has the workload or the faults, the seeds also probe the healed cluster, and first run scripts such as
	// those of the rules of Raft. A script counts for its seed only if it finds a violation, or if the harness fails.
	IsSet func(key string) bool
	// Rule is the name of a rule of Raft whose script is the only test of each seed. It may be empty.
	Rule string
	// Nth returns the distance of the nth seed, from 0, to the first one, and whether the sweep continues with it. The
	// distances must increase; those from Seeds on end the sweep. Nil: the seeds are consecutive.
	Nth func(n uint64) (offset uint64, more bool)
	// Cover asks for [SweepResult].Coverage, which takes some time and depends on the speed of the machine.
	Cover bool
	// Progress is called after each seed, not concurrently. It may be nil.
	Progress func(SweepResult)
}

// SweepResult is the result of a sweep so far.
type SweepResult struct {
	Judged      map[Status]uint64 `json:"judged"`                // number of seeds, by exit status of the verdict
	Findings    []Finding         `json:"findings"`              // by seed
	Virtual     time.Duration     `json:"virtual"`               // that all simulations lasted, in nanoseconds
	Replaced    uint64            `json:"replaced,omitempty"`    // seeds whose drawn test was undecided: see [Sweep].IsSet
	Scripts     uint64            `json:"scripts,omitempty"`     // seeds that ran any before their drawn tests
	Lost        []string          `json:"lost,omitempty"`        // why workers have not returned their results
	Error       string            `json:"error,omitempty"`       // that ended the sweep early
	Interrupted bool              `json:"interrupted,omitempty"` // its context ended before all seeds were judged
	Notes       []string          `json:"notes,omitempty"`       // how tests were weaker than they seem
	// Coverage is what the seeds have reached. Only the final result has it, and only with [Sweep].Cover.
	Coverage *results.Coverage `json:"coverage,omitempty"`
}

// Finding is a seed whose simulation was not valid.
type Finding struct {
	Seed     uint64 `json:"seed"`
	Status   Status `json:"status"`
	Checker  string `json:"checker,omitempty"` // that found the violation
	Kind     string `json:"kind,omitempty" mask:"-"`
	Rule     string `json:"rule,omitempty" mask:"-"` // whose script was the test
	Title    string `json:"title,omitempty"`
	Headline string `json:"headline"`
	// Cause tells failures of one kind apart, as in [reports.Failure]. For a seed that is not invalid it is the reason of
	// [reports.Undecided].
	Cause string `json:"cause,omitempty"`
	// Obstacle says why no other seed makes up for this one. It is empty if others can.
	Obstacle string `json:"obstacle,omitempty"`
}

// Status returns the status of the sweep as a whole. It is valid if more than half of the seeds are valid, and the
// others undecided without an obstacle.
func (r *SweepResult) Status() Status { return r.verdict().Status }

// Headline gives the reason for the status.
func (r *SweepResult) Headline() string { return r.verdict().Reason }

func (r *SweepResult) verdict() tally.Verdict {
	var t tally.Tally
	judged := make(map[Status]uint64)
	for _, f := range r.Findings { // in a result that a caller has put together they may not be counted
		judged[f.Status]++
		if f.Obstacle != "" && f.Status != StatusInvalid {
			t.Obstruct(f.Status, f.Obstacle)
		}
	}
	for status, seeds := range r.Judged {
		judged[status] = max(judged[status], seeds)
	}
	replaced := min(r.Replaced, judged[StatusValid])
	judged[StatusValid] -= replaced
	judged[StatusUnknown] += replaced
	for status, seeds := range judged {
		t.Add(tally.OutcomeOf(status), int(seeds))
	}
	for _, why := range r.Lost {
		t.Obstruct(StatusUnknown, why)
	}
	if r.Error != "" {
		t.Obstruct(StatusFailed, r.Error)
	}
	if r.Interrupted {
		t.Interrupt()
	}
	if r.Replaced > 0 {
		t.LeaveOut("the drawn tests of " + words.Plural(int(r.Replaced), "seed") + ", which were undecided, so the test " +
			"with the defaults ran instead")
	}
	return t.Verdict()
}

// Trim sorts the findings, and unless all are collected removes those after the one that ends the sweep. That is the
// first violation, or else the first failure of the harness. Later seeds were judged only because they ran at the same
// time.
func (r *SweepResult) Trim(collect bool) {
	slices.SortFunc(r.Findings, func(a, b Finding) int { return cmp.Compare(a.Seed, b.Seed) })
	for _, status := range []Status{StatusInvalid, StatusFailed} {
		last := slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Status == status })
		if last >= 0 && !collect {
			r.Findings = r.Findings[:last+1]
			return
		}
	}
}

// Run returns when all seeds are judged, when ctx ends, or after the first seed that is invalid or for which the
// harness failed. That seed is the lowest, and it is the last finding. An undecided seed is a finding too, but the
// sweep continues after it. With an error, the result has the seeds that were judged until then.
func (s *Sweep) Run(ctx context.Context) (SweepResult, error) {
	space, err := s.prepare()
	if err != nil {
		return SweepResult{}, err
	}
	state := &sweeping{
		Sweep: s, began: time.Now(), result: SweepResult{Judged: make(map[Status]uint64)}, covered: coverage.New(),
	}
	var simulators errgroup.Group
	for range runtime.GOMAXPROCS(0) {
		simulators.Go(func() error { return state.judgeSeeds(ctx, space) })
	}
	err = simulators.Wait()
	result := state.result
	result.Trim(s.Collect)
	if s.Cover {
		result.Coverage = new(state.covered.Result(s.scope(space)))
	}
	result.Interrupted = ctx.Err() != nil
	if err != nil {
		result.Error = err.Error()
	}
	return result, err
}

// sweeping is a sweep in progress.
type sweeping struct {
	*Sweep
	began time.Time

	mu      sync.Mutex // guards the fields below
	result  SweepResult
	covered *coverage.Counter
	taken   uint64 // seeds
	stopped bool
}

// judgeSeeds judges one seed after the other, until none is left.
func (s *sweeping) judgeSeeds(ctx context.Context, space *explore.System) error {
	defer s.stop()
	for ctx.Err() == nil {
		seed, more := s.take()
		if !more {
			return nil
		}
		j, err := s.judge(ctx, space, seed)
		if err != nil {
			return fmt.Errorf("simulate seed %d: %w", seed, err)
		}
		if ctx.Err() == nil { // otherwise the simulation was not complete
			s.add(j)
		}
	}
	return nil
}

// take returns the next seed.
func (s *sweeping) take() (seed uint64, more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	offset, more := s.taken, true
	if s.Nth != nil {
		offset, more = s.Nth(s.taken)
	}
	if !more || offset >= s.Seeds || s.stopped {
		return 0, false
	}
	s.taken++
	return s.Plan.Seed + offset, true
}

func (s *sweeping) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = true
}

func (s *sweeping) add(j judged) {
	plan := j.simulation.plan
	reached := coverage.Test{Results: j.Results,
		Seed: plan.Seed, Verdict: j.Verdict, Title: mask.Lines(j.Title), Workload: plan.Workload, Nodes: plan.Nodes,
		Rule: j.simulation.rule()}
	if s.Cover {
		reached.States = coverage.States(plan.nodeNames(), coverage.AimedAt(j.history))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.covered.Add(reached, time.Since(s.began))
	s.result.add(j)
	if !s.Collect && (j.Status == StatusInvalid || j.Status == StatusFailed) {
		s.stopped = true
	}
	if s.Progress != nil {
		s.Progress(s.result)
	}
}

// Simulation returns the simulation that counts for one seed; 0 is the first one.
func (s *Sweep) Simulation(ctx context.Context, seed uint64) (*Simulation, error) {
	space, err := s.prepare()
	if err != nil {
		return nil, err
	}
	plan := s.Plan
	plan.Seed = cmp.Or(seed, plan.Seed)
	if s.Rule != "" {
		return s.ofRule(plan.Seed)
	}
	if space == nil {
		return NewSimulation(plan)
	}
	j, err := s.judge(ctx, space, plan.Seed)
	return j.simulation, err
}

// scope returns what the seeds could have tested. space is nil if they draw nothing.
func (s *Sweep) scope(space *explore.System) coverage.Scope {
	scope := coverage.Scope{Scheduled: s.Plan.Schedule != ""}
	scope.Obstacle = func(fault schedule.Fault, params schedule.Params) string {
		if reference.Works(fault, params) {
			return ""
		}
		return "not part of the simulation of reference nodes"
	}
	if space != nil {
		scope.Workloads = space.Workloads
	}
	set := s.set()
	if space == nil || set[plankey.Workload] {
		scope.Workload = s.Plan.Workload
	}
	if space == nil || set[plankey.Nemesis] || s.Plan.hasOwnFaults(set) {
		scope.Nemesis = s.Plan.Nemesis
	}
	return scope
}

// set returns the keys that are the same for all seeds.
func (s *Sweep) set() plankey.Set {
	if s.IsSet == nil {
		return plankey.Set{}.With(plankey.All...)
	}
	return plankey.SetOf(s.IsSet)
}

// prepare rejects a plan that cannot be simulated, and chooses the first seed if the plan has none. It returns what the
// seeds draw from, or nil if they draw nothing.
func (s *Sweep) prepare() (*explore.System, error) {
	s.Plan.Seed = cmp.Or(s.Plan.Seed, NewSeed())
	_, err := NewSimulation(s.Plan)
	// The saved plan of a run must repeat that run, so the keys that its release did not have are not drawn either.
	if err != nil || s.set().HasAll(plankey.AlwaysSaved) {
		return nil, err
	}
	space, err := simulatedSpace(&s.Plan)
	return &space, err
}

// judge simulates a seed, and returns the simulation that counts for it.
func (s *Sweep) judge(ctx context.Context, space *explore.System, seed uint64) (judged, error) {
	if s.Rule != "" {
		simulation, err := s.ofRule(seed)
		if err != nil {
			return judged{}, err
		}
		return simulation.judge(ctx), nil
	}
	var lasted time.Duration
	scripts := s.scriptsBefore(seed)
	for _, script := range scripts {
		j := script.judge(ctx)
		lasted += j.lasted
		isObstacle := tally.Classify(j.Judgement).Obstacle.Status != StatusValid
		if j.Status == StatusInvalid || j.Status == StatusFailed || isObstacle {
			j.lasted = lasted
			j.hadScript = true
			return j, nil
		}
	}
	j, err := s.judgeDrawn(ctx, space, seed)
	j.lasted += lasted
	j.hadScript = len(scripts) > 0
	return j, err
}

// judgeDrawn simulates the drawn test of a seed, and the plan as it is if that is undecided.
func (s *Sweep) judgeDrawn(ctx context.Context, space *explore.System, seed uint64) (judged, error) {
	plan, replaced := s.Plan, ""
	plan.Seed = seed
	var drawn tally.Test
	if space != nil {
		simulation, err := drawSimulation(s.withProbes(plan), *space, s.set())
		if err != nil {
			return judged{}, err
		}
		j := simulation.judge(ctx)
		drawn = tally.Classify(j.Judgement)
		if j.Status != StatusUnknown || drawn.Obstacle.Status != StatusValid || ctx.Err() != nil {
			return j, nil
		}
		replaced = j.Headline
	}
	simulation, err := NewSimulation(plan)
	if err != nil {
		return judged{}, err
	}
	simulation.replaced = replaced
	simulation.replacedTest = drawn
	return simulation.judge(ctx), nil
}

func (r *SweepResult) add(j judged) {
	drawn := j.simulation.replacedTest
	if drawn.Outcome == tally.Undecided {
		r.Replaced++
	}
	if j.hadScript {
		r.Scripts++
	}
	r.Judged[j.Status]++
	r.Virtual += j.lasted
	test := tally.Classify(j.Judgement)
	r.Notes = lists.Union(r.Notes, slices.Concat(drawn.Caveats, test.Caveats))
	if test.Outcome != tally.Passed {
		finding := Finding{
			Seed: j.simulation.plan.Seed, Status: j.Status, Kind: j.Kind, Title: j.Title, Headline: j.Headline,
			Obstacle: test.Obstacle.Reason, Rule: j.simulation.rule(),
		}
		finding.Cause = tally.UndecidedOf(j.Judgement).Reason
		if violation := tally.ViolationOf(j.Judgement, nil); violation != nil {
			finding.Checker = violation.Checker
			finding.Cause = tally.FailureOf(j.Judgement, violation).Cause
		}
		r.Findings = append(r.Findings, finding)
	}
}
