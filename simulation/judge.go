package simulation

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const (
	checkTimeout = 20 * time.Second // real time of a checker for one seed
	checkMemory  = 1 << 30
)

// judge runs the checkers of a real run that apply, after the bubble, since their time limits are real.
func (o *outcome) judge(ctx context.Context, plan *Plan) verdict {
	if len(o.Problems) > 0 {
		return verdict{Why: "the simulation cannot run: " + strings.Join(o.Problems, "; "), Failed: true}
	}
	run := &checkers.Run{Nodes: o.Nodes, History: o.History, Faults: schedule.FaultEffects()}
	for _, breach := range schedule.Breaches(o.History) {
		run.Breaches = append(run.Breaches, checkers.Breach(breach))
	}
	results := checkers.JudgeAll(ctx, run, slices.Concat(
		plan.Workload.Checkers(checkers.Limits{Timeout: checkTimeout, Memory: checkMemory}),
		[]checkers.Checker{
			&checkers.Leaders{NotReported: !o.Reports}, &checkers.Invariants{}, &checkers.Agreement{},
			&checkers.Exits{}, &checkers.Liveness{Bound: plan.RecoveryLimit},
			&checkers.QuorumServes{Bound: max(0, plan.ServeWithin)}, &checkers.Stats{MinimumOK: minOK},
			stops{o}, injections{o},
		}))
	overall := checkers.Overall(results)
	first := results[slices.IndexFunc(results, func(r checkers.Result) bool { return r.EffectiveVerdict() == overall })]
	return verdict{overall, first.Checker, first.Summary, overall == checkers.Invalid}
}

// verdict is that of a seed, with the result that decides it.
type verdict struct {
	Verdict      checkers.Verdict // empty: the simulation cannot run
	Checker, Why string
	Failed       bool
}

func (v verdict) String() string {
	if v.Verdict == "" {
		return v.Why
	}
	return fmt.Sprintf("%s: %s: %s", strings.ToUpper(string(v.Verdict)), v.Checker, v.Why)
}

// stops checks that each node stops when it is asked to.
type stops struct{ *outcome }

func (stops) Name() string { return "stops" }

func (s stops) Check(context.Context, *checkers.Run) checkers.Result {
	if len(s.Stuck) == 0 {
		return checkers.Result{Verdict: checkers.Valid, Summary: "every node stopped"}
	}
	return checkers.Result{
		Verdict: checkers.Invalid,
		Summary: fmt.Sprintf("%s did not stop: Close did not return within %s of virtual time. These goroutines remain:\n%s",
			strings.Join(s.Stuck, ", "), stopLimit, excerpt(s.Remain)),
	}
}

// injections checks that a fault took effect, if the schedule has any. Steps that wait for an event may not begin.
type injections struct{ *outcome }

func (injections) Name() string { return "injections" }

func (i injections) Check(_ context.Context, run *checkers.Run) checkers.Result {
	landed := 0
	for _, e := range run.History {
		if e.Fault != nil && e.Fault.Phase == histories.Landed {
			landed++
		}
	}
	summary := fmt.Sprintf("%d of %d faults took effect", landed, len(i.Schedule.Steps))
	result := checkers.Result{Verdict: checkers.Valid, Summary: summary}
	if landed == 0 && len(i.Schedule.Steps) > 0 {
		result.Verdict = checkers.Unknown
	}
	return result
}

const maxExcerpt = 60 // lines

// excerpt returns the first lines of a long text.
func excerpt(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[:min(len(lines), maxExcerpt)], "\n")
}

const maxStack = 4 << 20 // bytes of all stacks

// bubbleStacks returns the stacks of the goroutines that remain in a bubble.
func bubbleStacks() string {
	stacks := make([]byte, maxStack)
	var remaining []string
	for _, stack := range strings.Split(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
		head, _, _ := strings.Cut(stack, "\n")
		if strings.Contains(head, "synctest bubble") && !strings.Contains(head, "[run") {
			remaining = append(remaining, stack)
		}
	}
	return strings.Join(remaining, "\n\n")
}
