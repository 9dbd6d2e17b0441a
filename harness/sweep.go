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
	// Progress is called after each seed, not concurrently.
	Progress func(SweepResult)
}

// SweepResult is the result of a sweep so far.
type SweepResult struct {
	Judged   map[Status]uint64 `json:"judged"`   // number of seeds, by exit status of the verdict
	Findings []Finding         `json:"findings"` // by seed
	Virtual  time.Duration     `json:"virtual"`  // that all simulations lasted, in nanoseconds
}

// Finding is a seed whose simulation was not valid.
type Finding struct {
	Seed     uint64 `json:"seed"`
	Status   Status `json:"status"`
	Checker  string `json:"checker,omitempty"` // that found the violation
	Headline string `json:"headline"`
}

// Status returns the worst status of all seeds.
func (r *SweepResult) Status() Status {
	worst := StatusValid
	for _, f := range r.Findings {
		worst = worst.Worse(f.Status)
	}
	return worst
}

// Run returns when all seeds are judged, when ctx ends, or after the first seed that is invalid or for which the
// harness failed. That seed is the same each time, the lowest, and it is the last finding. An undecided seed is a
// finding too, but the sweep continues after it.
func (s *Sweep) Run(ctx context.Context) (SweepResult, error) {
	s.Plan.applyDefaults()
	if _, err := NewSimulation(s.Plan); err != nil {
		return SweepResult{}, err
	}
	var mu sync.Mutex
	var failed error
	result := SweepResult{Judged: make(map[Status]uint64)}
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
				plan := s.Plan
				plan.Seed = seed
				judgement, lasted, err := judgeSeed(ctx, plan)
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

func judgeSeed(ctx context.Context, plan Plan) (*Judgement, time.Duration, error) {
	simulation, err := NewSimulation(plan)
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
		finding := Finding{Seed: seed, Status: j.Status, Headline: j.Headline}
		for _, result := range j.Results {
			if result.EffectiveVerdict() == checkers.Invalid {
				finding.Checker = result.Checker
				break
			}
		}
		r.Findings = append(r.Findings, finding)
	}
}
