package harness

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/checkers"
)

// Sweep simulates a plan with many seeds, on all processors.
type Sweep struct {
	Plan    Plan // its seed is the first one
	Seeds   uint64
	Collect bool // do not stop at the first seed that is invalid, or for which the harness failed
	// IsSet reports whether a key of the plan is the same for all seeds. Each seed draws the other keys that a search
	// varies, such as the workload, the nodes and the faults. Nil: all keys are set.
	IsSet func(key string) bool
	// Progress is called after each seed, not concurrently.
	Progress func(SweepResult)
}

// SweepResult is the result of a sweep so far.
type SweepResult struct {
	Judged   map[Status]uint64 `json:"judged"`          // number of seeds, by exit status of the verdict
	Findings []Finding         `json:"findings"`        // by seed
	Virtual  time.Duration     `json:"virtual"`         // that all simulations lasted, in nanoseconds
	Drawn    bool              `json:"drawn,omitempty"` // the seeds have drawn their faults
}

// Finding is a seed whose simulation was not valid.
type Finding struct {
	Seed     uint64 `json:"seed"`
	Status   Status `json:"status"`
	Checker  string `json:"checker,omitempty"` // that found the violation
	Title    string `json:"title,omitempty"`
	Headline string `json:"headline"`
}

// Status returns the worst status of all seeds. Some drawn tests are so extreme that few operations succeed or a fault
// finds no target. That says nothing against the others, so up to a tenth of drawn tests may be undecided.
func (r *SweepResult) Status() Status {
	worst := StatusValid
	for _, f := range r.Findings {
		worst = worst.Worse(f.Status)
	}
	if worst == StatusUnknown && r.Drawn && 9*r.Judged[StatusUnknown] <= r.Judged[StatusValid] {
		return StatusValid
	}
	return worst
}

// Run returns when all seeds are judged, when ctx ends, or after the first seed that is invalid or for which the
// harness failed. That seed is the same each time, the lowest, and it is the last finding. An undecided seed is a
// finding too, but the sweep continues after it.
func (s *Sweep) Run(ctx context.Context) (SweepResult, error) {
	simulationOf, err := s.simulations()
	if err != nil {
		return SweepResult{}, err
	}
	var mu sync.Mutex
	var failed error
	result := SweepResult{Judged: make(map[Status]uint64), Drawn: s.IsSet != nil && !s.Plan.hasOwnFaults(s.IsSet)}
	next, stopped := uint64(0), false
	take := func() (seed uint64, more bool) {
		mu.Lock()
		defer mu.Unlock()
		if next == s.Seeds || ctx.Err() != nil || failed != nil || stopped {
			return 0, false
		}
		next++
		return s.Plan.Seed + next - 1, true
	}
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for seed, more := take(); more; seed, more = take() {
				judgement, lasted, err := judgeSeed(ctx, simulationOf, seed)
				mu.Lock()
				if err != nil {
					failed = cmp.Or(failed, err)
				} else if ctx.Err() == nil { // otherwise the simulation was not complete
					result.add(seed, judgement, lasted)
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

// Simulation returns the simulation of one seed; 0 is the first one.
func (s *Sweep) Simulation(seed uint64) (*Simulation, error) {
	simulationOf, err := s.simulations()
	if err != nil {
		return nil, err
	}
	return simulationOf(cmp.Or(seed, s.Plan.Seed))
}

// simulations rejects a plan that cannot be simulated, and chooses the first seed if the plan has none.
func (s *Sweep) simulations() (func(seed uint64) (*Simulation, error), error) {
	s.Plan.Seed = cmp.Or(s.Plan.Seed, NewSeed())
	if _, err := NewSimulation(s.Plan); err != nil {
		return nil, err
	}
	space, err := simulatedSpace(&s.Plan)
	return func(seed uint64) (*Simulation, error) {
		plan := s.Plan
		if plan.Seed = seed; s.IsSet == nil {
			return NewSimulation(plan)
		}
		return drawSimulation(plan, space, s.IsSet)
	}, err
}

func judgeSeed(
	ctx context.Context, simulationOf func(uint64) (*Simulation, error), seed uint64,
) (*Judgement, time.Duration, error) {
	simulation, err := simulationOf(seed)
	if err != nil {
		return nil, 0, err
	}
	judgement, lasted := simulation.Judge(ctx)
	return judgement, lasted, nil
}

func (r *SweepResult) add(seed uint64, j *Judgement, lasted time.Duration) {
	r.Judged[j.Status]++
	r.Virtual += lasted
	if j.Status != StatusValid {
		finding := Finding{Seed: seed, Status: j.Status, Title: j.Title, Headline: j.Headline}
		for _, result := range j.Results {
			if result.EffectiveVerdict() == checkers.Invalid {
				finding.Checker = result.Checker
				break
			}
		}
		r.Findings = append(r.Findings, finding)
	}
}
