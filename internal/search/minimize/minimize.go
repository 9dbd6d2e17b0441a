// Package minimize reduces a failing test to a smaller one that fails in the same way. It only chooses the cases to
// try; the caller runs them, in real or in virtual time.
package minimize

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Case holds the parameters of a test that can be reduced.
type Case struct {
	Steps []schedule.Step
	// TimeLimit is how long the clients run.
	TimeLimit   time.Duration
	Nodes       int
	Concurrency int
	Keys        int
	// Rate is the number of operations per second, or 0 for no limit.
	Rate float64
}

// These are the lower bounds of a case. With less time or load a run tests nothing.
const (
	minTime = 100 * time.Millisecond
	minStep = 10 * time.Millisecond
	minRate = 1
)

// Minimize returns the smallest case that it finds to fail like the first one. It tries one change after the other, and
// repeats all of them until none helps (Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing Input,
// 2002). After an error, such as the end of ctx, the case is the smallest so far.
func Minimize(
	ctx context.Context, c Case, fails func(ctx context.Context, c Case) (bool, error),
) (Case, error) {
	return reduce(ctx, c, fails, slices.Concat([]pass{shorter, withoutSteps, earlier}, laterPasses))
}

// WithSuspects is like [Minimize] for a case whose time of failure is known. Each element of suspects is a subset of
// the steps that may suffice. These are tried first, until one fails. Steps are removed before time is, because most
// shorter cases would end before the failure.
func WithSuspects(
	ctx context.Context, c Case, suspects [][]schedule.Step, fails func(ctx context.Context, c Case) (bool, error),
) (Case, error) {
	for _, steps := range suspects {
		if len(steps) >= len(c.Steps) {
			continue
		}
		smaller := c
		smaller.Steps = steps
		failed, err := fails(ctx, smaller)
		if err != nil {
			return c, err
		}
		if failed {
			c = smaller
			break
		}
	}
	return reduce(ctx, c, fails, slices.Concat([]pass{withoutSteps, earlier, shorter}, laterPasses))
}

// A pass returns the candidates that are smaller than a case in one respect.
type pass func(Case) []Case

// laterPasses follow the passes that remove steps and time.
var laterPasses = []pass{shorterSteps, fewerClients, fewerKeys, slower, fewerNodes}

// reduce applies the passes in turn, and repeats them until none of them finds a smaller case that fails.
func reduce(ctx context.Context, c Case, fails func(context.Context, Case) (bool, error), passes []pass) (Case, error) {
	for {
		before := c.size()
		for _, pass := range passes {
			for at := 0; ; {
				candidates := pass(c)
				if at >= len(candidates) {
					break
				}
				smaller := candidates[at]
				failed, err := fails(ctx, smaller)
				switch {
				case err != nil:
					return c, err
				case failed:
					c = smaller
					// The earlier candidates of this pass did not fail, so their counterparts are not tried again.
					at = min(at, max(0, len(pass(smaller))-1))
				default:
					at++
				}
			}
		}
		if c.size() == before {
			return c, nil
		}
	}
}

// size returns the number that each change must reduce. Steps and nodes weigh most, because they cost a reader of the
// case the most effort.
func (c Case) size() float64 {
	const stepWeight, nodeWeight = 100, 10
	size := c.TimeLimit.Seconds() + c.Rate + float64(nodeWeight*c.Nodes+c.Concurrency+c.Keys)
	for _, step := range c.Steps {
		size += stepWeight + step.Duration.Seconds()
	}
	return size
}

func (c Case) String() string {
	rate := "unlimited"
	if c.Rate > 0 {
		rate = fmt.Sprint(math.Round(10*c.Rate) / 10)
	}
	return fmt.Sprintf("faults: %d, nodes: %d, clients: %d, keys: %d, operations per second: %s, time: %s",
		len(c.Steps), c.Nodes, c.Concurrency, c.Keys, rate, c.TimeLimit)
}

// shorter returns the case with less time.
func shorter(c Case) (cases []Case) {
	for _, part := range []float64{0.25, 0.5, 0.75, 0.9} {
		limit := time.Duration(part * float64(c.TimeLimit)).Round(time.Millisecond)
		if limit >= minTime {
			cases = append(cases, Until(c, limit))
		}
	}
	return cases
}

// Until returns the case with an earlier time limit. Steps that would begin after it are removed, and the others end by
// then. A step that outlasted the old limit moves with the limit, and outlasts the new one by as much.
func Until(c Case, limit time.Duration) Case {
	smaller := c
	smaller.TimeLimit = limit
	smaller.Steps = nil
	for _, step := range c.Steps {
		if step.DuringStart {
			// The time limit does not apply to such a step.
			smaller.Steps = append(smaller.Steps, step)
			continue
		}
		if over := step.At + step.Duration - c.TimeLimit; over > 0 {
			step.At = max(0, step.At-(c.TimeLimit-limit))
			step.Duration = limit + over - step.At
			smaller.Steps = append(smaller.Steps, step)
			continue
		}
		// A step that was always shorter than minStep stays.
		kept := min(step.Duration, minStep)
		step.Duration = min(step.Duration, limit-step.At)
		if step.Duration >= kept {
			smaller.Steps = append(smaller.Steps, step)
		}
	}
	slices.SortStableFunc(smaller.Steps, func(a, b schedule.Step) int { return cmp.Compare(a.At, b.At) })
	return smaller
}

// withoutSteps returns the case without half of the steps, without a quarter, and so on, down to single steps.
func withoutSteps(c Case) (cases []Case) {
	for size := (len(c.Steps) + 1) / 2; size > 0; size /= 2 {
		for from := 0; from < len(c.Steps); from += size {
			smaller := c
			smaller.Steps = slices.Delete(slices.Clone(c.Steps), from, min(from+size, len(c.Steps)))
			cases = append(cases, smaller)
		}
	}
	return cases
}

// earlier returns the case without a part of the time before its first step, which [shorter] cannot remove.
//
// The step never moves before minTime. Otherwise each client would have time for only one operation before it, and the
// case could keep several clients just because one of them begins with a write.
func earlier(c Case) (cases []Case) {
	if len(c.Steps) == 0 {
		return nil
	}
	first := slices.MinFunc(c.Steps, func(a, b schedule.Step) int { return cmp.Compare(a.At, b.At) })
	for _, part := range []float64{0.75, 0.5} {
		removed := time.Duration(part * float64(first.At)).Round(time.Millisecond)
		if removed < minStep || min(first.At, c.TimeLimit)-removed < minTime {
			continue
		}
		smaller := c
		smaller.TimeLimit -= removed
		smaller.Steps = slices.Clone(c.Steps)
		for i := range smaller.Steps {
			smaller.Steps[i].At -= removed
		}
		cases = append(cases, smaller)
	}
	return cases
}

// shorterSteps returns the case with one fault that is active for half of the time.
func shorterSteps(c Case) (cases []Case) {
	for i, step := range c.Steps {
		if half := (step.Duration / 2).Round(time.Millisecond); half >= minStep {
			smaller := c
			smaller.Steps = slices.Clone(c.Steps)
			smaller.Steps[i].Duration = half
			cases = append(cases, smaller)
		}
	}
	return cases
}

func fewerClients(c Case) []Case {
	return fewer(c, c.Concurrency, func(smaller *Case, n int) { smaller.Concurrency = n })
}

func fewerKeys(c Case) []Case {
	return fewer(c, c.Keys, func(smaller *Case, n int) { smaller.Keys = n })
}

// fewer returns the case with smaller numbers than the present one, the smallest first.
func fewer(c Case, present int, set func(smaller *Case, n int)) (cases []Case) {
	for _, n := range []int{1, 2, present / 2, present - 1} {
		if n >= 1 && n < present {
			smaller := c
			set(&smaller, n)
			cases = append(cases, smaller)
		}
	}
	return cases
}

func slower(c Case) (cases []Case) {
	for _, part := range []float64{0.1, 0.5, 0.8} {
		if rate := part * c.Rate; rate >= minRate {
			smaller := c
			smaller.Rate = rate
			cases = append(cases, smaller)
		}
	}
	return cases
}

// fewerNodes returns the case with fewer nodes, the fewest first. Many systems do not start with fewer than three, so
// only a case with at most three gets fewer. The nodes that steps name are renamed to the remaining ones where
// possible, and a step that becomes impossible is removed.
func fewerNodes(c Case) (cases []Case) {
	// named has the nodes of the steps in the order of their first use.
	var named []string
	for _, step := range c.Steps {
		for _, text := range []string{step.Target, step.Params["pairs"], step.Params["chain"]} {
			for _, node := range nodeName.FindAllString(text, -1) {
				if !slices.Contains(named, node) {
					named = append(named, node)
				}
			}
		}
	}
	least := usualNodes
	if c.Nodes <= usualNodes {
		least = 1
	}
	for n := least; n < c.Nodes; n++ {
		nodes := explore.NodeNames(n)
		// Nodes that remain keep their names, and the others take the names that no step uses.
		names := make(map[string]string)
		unused := schedule.Without(nodes, named)
		for _, node := range named {
			if slices.Contains(nodes, node) {
				names[node] = node
			} else if len(unused) > 0 {
				names[node] = unused[0]
				unused = unused[1:]
			}
		}
		smaller := c
		smaller.Nodes = n
		smaller.Steps = nil
		for _, step := range c.Steps {
			if step, possible := renamed(step, names, nodes); possible {
				smaller.Steps = append(smaller.Steps, step)
			}
		}
		cases = append(cases, smaller)
	}
	return cases
}

// usualNodes is the smallest size with which nearly every system starts.
const usualNodes = 3

var nodeName = lazy.Compile(`\bn\d+\b`)

// renamed returns a step with other names of its nodes, and whether that is possible. Its lists lose the items with a
// node that has no new name.
func renamed(step schedule.Step, names map[string]string, nodes []string) (_ schedule.Step, possible bool) {
	possible = true
	rename := func(list string) string {
		kept := lists.Filter(strings.Split(list, ","), func(item string) bool {
			return !slices.ContainsFunc(nodeName.FindAllString(item, -1), func(node string) bool { return names[node] == "" })
		})
		possible = possible && len(kept) > 0
		return nodeName.ReplaceAllStringFunc(strings.Join(kept, ","), func(node string) string { return names[node] })
	}
	step.Target = rename(step.Target)
	step.Params = maps.Clone(step.Params)
	for _, name := range []string{"pairs", "chain"} {
		if list, has := step.Params[name]; has {
			step.Params[name] = rename(list)
		}
	}
	return step, possible && schedule.Schedule{Steps: []schedule.Step{step}}.Validate(nodes, 0) == nil
}

// maxRepetitions bounds how often one case is repeated, however rarely the test fails.
const maxRepetitions = 20

// Repetitions returns how often a candidate must pass before it counts as one that does not fail. If it failed as often
// as the smallest case so far, at least one of these runs would fail with the given confidence. runs is the number of
// runs that the smallest case needed to fail, or 0 if it has not run.
func Repetitions(runs int, confidence float64) int {
	if runs == 0 {
		return maxRepetitions
	}
	// This is Laplace's estimate, because a case that has failed at once need not always fail.
	rate := 2 / float64(runs+2)
	return min(maxRepetitions, int(math.Ceil(math.Log(1-confidence)/math.Log(1-rate))))
}
