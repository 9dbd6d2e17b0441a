package harness

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/search/explore"
)

// Sweep simulates a plan with many seeds, on all processors.
type Sweep struct {
	Plan    Plan // its seed is the first one
	Seeds   uint64
	Collect bool // do not stop at the first seed that is invalid, or for which the harness failed
	// IsSet reports whether a key of the plan is the same for all seeds. Each seed draws the other keys that a search
	// varies, such as the workload, the nodes and the faults. A drawn test can be too extreme to be decided, and then
	// its seed runs the plan as it is. Nil: all keys are set.
	IsSet func(key string) bool
	// Nth returns the distance of the nth seed, from 0, to the first one, and whether the sweep continues with it. The
	// distances must increase; those from Seeds on end the sweep. Nil: the seeds are consecutive.
	Nth func(n uint64) (offset uint64, more bool)
	// Progress is called after each seed, not concurrently.
	Progress func(SweepResult)
}

// SweepResult is the result of a sweep so far.
type SweepResult struct {
	Judged   map[Status]uint64 `json:"judged"`             // number of seeds, by exit status of the verdict
	Findings []Finding         `json:"findings"`           // by seed
	Virtual  time.Duration     `json:"virtual"`            // that all simulations lasted, in nanoseconds
	Replaced uint64            `json:"replaced,omitempty"` // seeds whose drawn test was undecided: see [Sweep].IsSet
	Lost     []string          `json:"lost,omitempty"`     // why workers have not returned the results of their seeds
}

// Finding is a seed whose simulation was not valid.
type Finding struct {
	Seed     uint64 `json:"seed"`
	Status   Status `json:"status"`
	Checker  string `json:"checker,omitempty"` // that found the violation
	Title    string `json:"title,omitempty"`
	Headline string `json:"headline"`
}

// Status returns the worst status of all seeds.
func (r *SweepResult) Status() Status {
	worst := StatusValid
	if len(r.Lost) > 0 {
		worst = StatusUnknown
	}
	for _, f := range r.Findings {
		worst = worst.Worse(f.Status)
	}
	return worst
}

// Run returns when all seeds are judged, when ctx ends, or after the first seed that is invalid or for which the
// harness failed. That seed is the same each time, the lowest, and it is the last finding. An undecided seed is a
// finding too, but the sweep continues after it.
func (s *Sweep) Run(ctx context.Context) (SweepResult, error) {
	space, err := s.prepare()
	if err != nil {
		return SweepResult{}, err
	}
	var mu sync.Mutex
	var failed error
	result := SweepResult{Judged: make(map[Status]uint64)}
	next, stopped := uint64(0), false
	take := func() (seed uint64, more bool) {
		mu.Lock()
		defer mu.Unlock()
		offset, more := next, true
		if s.Nth != nil {
			offset, more = s.Nth(next)
		}
		if !more || offset >= s.Seeds || ctx.Err() != nil || failed != nil || stopped {
			return 0, false
		}
		next++
		return s.Plan.Seed + offset, true
	}
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for seed, more := take(); more; seed, more = take() {
				simulation, judgement, lasted, err := s.judge(ctx, space, seed)
				mu.Lock()
				if err != nil {
					failed = cmp.Or(failed, err)
				} else if ctx.Err() == nil { // otherwise the simulation was not complete
					result.add(simulation, judgement, lasted)
					stopped = stopped || s.stopsAt(judgement.Status)
					s.Progress(result)
				}
				mu.Unlock()
			}
		})
	}
	workers.Wait()
	slices.SortFunc(result.Findings, func(a, b Finding) int { return cmp.Compare(a.Seed, b.Seed) })
	if last := slices.IndexFunc(result.Findings, func(f Finding) bool { return s.stopsAt(f.Status) }); last >= 0 {
		result.Findings = result.Findings[:last+1] // other workers may have judged later seeds meanwhile
	}
	return result, failed
}

// stopsAt reports whether a seed with this status ends the sweep.
func (s *Sweep) stopsAt(status Status) bool {
	return !s.Collect && (status == StatusInvalid || status == StatusFailed)
}

// Simulation returns the simulation that counts for one seed; 0 is the first one.
func (s *Sweep) Simulation(ctx context.Context, seed uint64) (*Simulation, error) {
	space, err := s.prepare()
	if err != nil {
		return nil, err
	}
	plan := s.Plan
	if plan.Seed = cmp.Or(seed, plan.Seed); space == nil {
		return NewSimulation(plan)
	}
	simulation, _, _, err := s.judge(ctx, space, plan.Seed)
	return simulation, err
}

// savedKeys are the drawn keys that every release has saved in the plan of a run. Such a plan must repeat its run, so
// the keys that it lacks are not drawn either.
var savedKeys = []string{"nodes", "time-limit", "workload", "concurrency", "rate", "keys", "op-timeout", "swarm"}

// prepare rejects a plan that cannot be simulated, and chooses the first seed if the plan has none. It returns what the
// seeds draw from, or nil if they draw nothing.
func (s *Sweep) prepare() (*explore.System, error) {
	s.Plan.Seed = cmp.Or(s.Plan.Seed, NewSeed())
	_, err := NewSimulation(s.Plan)
	if err != nil || s.IsSet == nil || !slices.ContainsFunc(savedKeys, func(key string) bool { return !s.IsSet(key) }) {
		return nil, err
	}
	space, err := simulatedSpace(&s.Plan)
	return &space, err
}

// judge simulates a seed, and returns the simulation that counts for it.
func (s *Sweep) judge(
	ctx context.Context, space *explore.System, seed uint64,
) (simulation *Simulation, j *Judgement, lasted time.Duration, err error) {
	plan, replaced := s.Plan, ""
	if plan.Seed = seed; space != nil {
		if simulation, err = drawSimulation(plan, *space, s.IsSet); err != nil {
			return nil, nil, 0, err
		}
		if j, lasted = simulation.Judge(ctx); j.Status != StatusUnknown || ctx.Err() != nil {
			return simulation, j, lasted, nil
		}
		replaced = j.Headline
	}
	if simulation, err = NewSimulation(plan); err == nil {
		simulation.replaced = replaced
		j, lasted = simulation.Judge(ctx)
	}
	return simulation, j, lasted, err
}

func (r *SweepResult) add(s *Simulation, j *Judgement, lasted time.Duration) {
	if s.replaced != "" {
		r.Replaced++
	}
	r.Judged[j.Status]++
	r.Virtual += lasted
	if j.Status != StatusValid {
		finding := Finding{Seed: s.plan.Seed, Status: j.Status, Title: j.Title, Headline: j.Headline}
		for _, result := range j.Results {
			if result.EffectiveVerdict() == checkers.Invalid {
				finding.Checker = result.Checker
				break
			}
		}
		r.Findings = append(r.Findings, finding)
	}
}
