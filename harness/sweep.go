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
	Collect bool // do not stop at the first seed that is not valid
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

// Run returns when all seeds are judged, after the first finding, or when ctx ends. The first finding is the same
// each time: that of the lowest seed.
func (s *Sweep) Run(ctx context.Context) (SweepResult, error) {
	s.Plan.applyDefaults()
	if _, err := NewSimulation(s.Plan); err != nil {
		return SweepResult{}, err
	}
	var mu sync.Mutex
	var failed error
	result := SweepResult{Judged: make(map[Status]uint64)}
	next := uint64(0)
	take := func() (seed uint64, more bool) {
		mu.Lock()
		defer mu.Unlock()
		if next == s.Seeds || ctx.Err() != nil || failed != nil || len(result.Findings) > 0 && !s.Collect {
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
					s.Progress(result)
				}
				mu.Unlock()
			}
		})
	}
	workers.Wait()
	slices.SortFunc(result.Findings, func(a, b Finding) int { return cmp.Compare(a.Seed, b.Seed) })
	if !s.Collect && len(result.Findings) > 1 {
		result.Findings = result.Findings[:1]
	}
	return result, failed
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
