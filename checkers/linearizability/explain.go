package linearizability

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

const (
	maxExplainTime  = 15 * time.Second // for all violations of a run
	minExplainTime  = time.Second / 2
	maxAround       = 40        // operations listed around a violation
	maxCore         = 200       // operations of a core; a longer one explains nothing
	maxPictures     = 20        // of a run: a broken system may violate hundreds of keys
	maxPictured     = 300       // operations in a picture
	maxAfter        = 8         // of maxAround, invoked after the violation
	maxVerified     = 5000      // operations of a key that Porcupine verifies without a core
	maxVerifySteps  = 2_000_000 // of Porcupine for the verification of a core
	maxPictureSteps = 200_000   // and for a picture, which may show a partial search
)

// explainTime returns the time for explanations: what the check has left, but enough for most of them in any case.
func (c *Checker) explainTime(check context.Context) time.Duration {
	deadline, limited := check.Deadline()
	if !limited {
		return maxExplainTime
	}
	left := time.Until(deadline)
	if c.promisesLess() {
		left /= 8 // the rest is for the promised model
	}
	return min(max(left, minExplainTime), maxExplainTime)
}

// explainAll explains why keys are not linearizable, the earliest violation first. It has a time budget
// of its own. What it does not reach in time has no explanation; the verdicts do not change. If Porcupine
// disputes a violation, there are no violations, and defect describes the disagreement.
func (c *Checker) explainAll(
	ctx context.Context, timeout time.Duration, run *checkers.Run, violated []*key,
) (violations []checkers.Violation, defect string) {
	if len(violated) == 0 {
		return nil, ""
	}
	budget := newBudget(ctx, checkers.Limits{Timeout: timeout, Memory: c.Limits.Memory})
	defer budget.close()
	s := &shrinker{checker: c, budget: budget}
	var prefixes []illegalPrefix
	cluster := clusterOf(run)
	for _, k := range violated {
		k.cluster = cluster
		prefixes = append(prefixes, s.earliest(k))
	}
	slices.SortStableFunc(prefixes, func(a, b illegalPrefix) int { return cmp.Compare(a.last.Returned, b.last.Returned) })
	for i, prefix := range prefixes {
		v := checkers.Violation{
			Key: prefix.key.name, At: prefix.last.Return, Method: string(prefix.decided.method),
			Around: around(prefix.key.operations, prefix.last),
		}
		s.checker = c.tailored(prefix.key.operations)
		core, text, verified := s.explain(prefix)
		if s.disputed {
			return nil, fmt.Sprintf("the method %q rejects the operations of %s up to %s, but %s", v.Method,
				keyName(v.Key), describe(prefix.last), verified)
		}
		v.Core, v.Explanation, v.Verified = asRecorded(core, prefix.key.operations), keyName(prefix.key.name)+": "+
			text, verified
		switch {
		case prefix.decided.method == ByRevisions:
			v.Order = revisionSteps(v.Core)
		case c.Object == Register:
			v.Order = explainSteps(v.Core)
		default:
			v.Order = s.reversed(prefix, v.Core)
		}
		c.nameAnomaly(&v, prefix)
		if i < maxPictures {
			v.Picture = s.checker.draw(s, prefix, core)
		}
		if len(v.Core) > 0 {
			v.Situation = v.SituationIn(run)
		}
		violations = append(violations, v)
	}
	return violations, ""
}

func keyName(name string) string {
	if name == "" {
		return "the object"
	}
	return "key " + name
}

// explain returns a small part of the history that has no linearization, as it was at the time of the
// violation, with the reason and Porcupine's answer on it.
func (s *shrinker) explain(c illegalPrefix) (core []histories.Operation, text, verified string) {
	if s.checker.Refusal != nil {
		return s.byRefusal(c)
	}
	core, text = s.contradiction(c)
	if 0 < len(core) && len(core) <= smallCore && !valuesRepeat(core) {
		return core, text, s.verify(c, core)
	}
	if len(c.operations) > smallCore {
		if core, text, verified := s.byStates(c); core != nil {
			return core, text, verified
		}
	}
	if c.decided.method == BySums {
		return nil, text, s.verifyAll(c)
	}
	if core == nil && len(c.operations) <= maxCore || len(c.operations) <= smallCore {
		core, text = c.operations, s.stuck(c)
	}
	return core, text, s.verify(c, core)
}

// contradiction returns operations that contradict each other; none for an object whose operations
// cannot be left out one by one.
func (s *shrinker) contradiction(c illegalPrefix) (core []histories.Operation, text string) {
	switch {
	case c.decided.method == ByRevisions:
		core = at(c.operations, c.decided.core)
		return core, revisionText(core)
	case c.decided.method == ByOrder && c.decided.core != nil:
		core = at(c.operations, c.decided.core)
		return core, s.checker.objectText(c.decided, core, c.key)
	case s.checker.Object == Mutex && c.decided.method == ByValues:
		core = at(c.operations, slices.Compact(slices.Sorted(slices.Values(c.decided.core))))
		return core, mutexText(core)
	case s.checker.Object == Register && c.decided.method != ByPorcupine && c.decided.method != BySearch:
		core = s.core(c)
		if len(core) <= maxCore {
			return core, (&registerViolation{
				core: asRecorded(core, c.key.operations), all: c.key.operations, cluster: c.key.cluster,
			}).text()
		}
	}
	if c.decided.method == BySums {
		return nil, fmt.Sprintf("%s has no place in any order: whichever concurrent and indeterminate operations had taken "+
			"effect, the sum was another one", describe(c.last))
	}
	return nil, fmt.Sprintf("%s (no smaller core was found in time); the violation occurs when %s completes",
		noLinearization(len(c.operations)), describe(c.last))
}

// noLinearization says that the first operations of a history have no linearization.
func noLinearization(operations int) string {
	if operations == 1 {
		return "the first operation has no linearization"
	}
	return fmt.Sprintf("the first %d operations have no linearization", operations)
}

// stuck describes the longest partial linearization of a violated history.
func (s *shrinker) stuck(c illegalPrefix) string {
	text := fmt.Sprintf("%s; the violation occurs when %s completes", noLinearization(len(c.operations)), describe(c.last))
	ctx, done := s.budget.begin()
	defer done()
	history := forPorcupine(c.operations)
	longest := search.Check(ctx, s.checker.model(), history, search.Limits{Memory: int64(s.budget.memory)})
	if s.checker.Model.DescribeState == nil || longest.Outcome != search.Illegal {
		return text
	}
	placed := lists.Set(longest.Order)
	var left []string
	for i, op := range history {
		if !placed[i] && op.Return != search.Never && len(left) < 3 {
			left = append(left, describe(op.Input.(histories.Operation)))
		}
	}
	return text +
		fmt.Sprintf("; the longest partial linearization has %d operations, after which the state is %s, where none of "+
			"these is legal: %s",
			len(longest.Order), s.checker.Model.DescribeState(longest.State), strings.Join(left, ", "))
}

// verify checks a core with Porcupine and describes the answer.
func (s *shrinker) verify(c illegalPrefix, core []histories.Operation) string {
	if len(core) == 0 {
		return s.verifyAll(c)
	}
	model, core := s.question(c, core)
	ctx, done := s.budget.begin()
	defer done()
	switch outcome, reason := askPorcupine(ctx, model, forPorcupine(core), maxVerifySteps); outcome {
	case search.Illegal:
		if len(core) == 1 {
			return "Porcupine confirms that it has no linearization"
		}
		return fmt.Sprintf("Porcupine confirms that these %d operations have no linearization", len(core))
	case search.Linearizable:
		s.disputed = true
		return "Porcupine finds a linearization of these operations"
	default:
		return "Porcupine could not decide: " + reason
	}
}

// verifyAll checks a violation without a small core. Porcupine gets few steps for it, because its search is exponential
// and each step copies a set of all operations.
//
// The prefix may have a linearization although the key has none, since an operation that was still open may have failed
// later. So only a linearization of the whole key disputes the violation.
func (s *shrinker) verifyAll(c illegalPrefix) string {
	ctx, done := s.budget.begin()
	defer done()
	for _, operations := range [][]histories.Operation{c.operations, c.key.operations} {
		history := forPorcupine(operations)
		if len(history) > maxVerified {
			return fmt.Sprintf("Porcupine was not asked about more than %d operations", maxVerified)
		}
		switch outcome, reason := askPorcupine(ctx, s.checker.Model, history, maxPorcupineSteps); outcome {
		case search.Illegal:
			return "Porcupine confirms that " + noLinearization(len(history))
		case search.Unknown:
			return "Porcupine could not decide: " + reason
		}
	}
	s.disputed = true
	return "Porcupine finds a linearization of all operations of the key"
}

// question returns the model and the operations with which a core has no linearization.
func (s *shrinker) question(c illegalPrefix, core []histories.Operation) (porcupine.Model, []histories.Operation) {
	switch {
	case c.decided.method == ByRevisions:
		return revisionModel(), core
	// a sum contradicts the number of all operations before it
	case c.decided.method == ByOrder && c.decided.elements == nil:
		return s.checker.Model, c.operations
	case c.decided.method == ByOrder:
		return s.checker.Model, restricted(core, c.decided.elements)
	}
	return s.checker.Model, core
}

// around returns a key's operations near the one that completed the violation, in order of invoke.
func around(all []histories.Operation, last histories.Operation) []histories.Operation {
	end, _ := slices.BinarySearchFunc(all, last.Returned, func(op histories.Operation, event int) int {
		return cmp.Compare(op.Invoked, event)
	})
	end = min(len(all), end+maxAfter)
	return slices.Clone(all[max(0, end-maxAround):end])
}

// draw writes Porcupine's picture of a violated history and returns its file name, or nothing if that
// fails: the verdict does not depend on the picture.
func (c *Checker) draw(s *shrinker, prefix illegalPrefix, core []histories.Operation) string {
	if c.Limits.Dir == "" {
		return ""
	}
	model, history := c.Model, forPorcupine(c.near(prefix, core))
	if prefix.decided.method == ByRevisions {
		model = revisionModel()
	}
	if len(history) > maxPictured || len(history) == 0 {
		return ""
	}
	ctx, done := s.budget.begin()
	defer done()
	info := picturePorcupine(ctx, model, history, maxPictureSteps)
	name := "porcupine-" + fileName(prefix.key.name) + ".html"
	file, err := os.Create(filepath.Join(c.Limits.Dir, name))
	if err != nil {
		return ""
	}
	err = porcupine.Visualize(pictured(model), info, file)
	if closed := file.Close(); err != nil || closed != nil {
		_ = os.Remove(file.Name()) // an incomplete file is useless
		return ""
	}
	return name
}

// near returns the part of a violated history that fits into a picture: the whole, or else the core with
// the operations around it that can be kept without making the rest illegal.
func (c *Checker) near(prefix illegalPrefix, core []histories.Operation) []histories.Operation {
	history := prefix.operations
	if len(history) <= maxPictured {
		return history
	}
	inCore := make(map[int]bool)
	for _, op := range core {
		inCore[op.Invoked] = true
	}
	if prefix.decided.method == ByRevisions { // each operation can be checked with the one before
		early := len(history) - maxPictured + len(core)
		return slices.Concat(slices.DeleteFunc(slices.Clone(history[:early]), func(op histories.Operation) bool {
			return !inCore[op.Invoked]
		}), history[early:])
	}
	if c.Object != Register || valuesRepeat(history) || hasDeletes(history) ||
		slices.ContainsFunc(history, foundUnreported) {
		return core
	}
	kept := make(map[int64]bool)
	for _, op := range core {
		value, _ := writtenValue(op)
		before, _ := observedValue(op)
		kept[value], kept[before] = true, true
	}
	var values []int64 // the oldest first
	for _, op := range history {
		if value, writes := writtenValue(op); writes && !kept[value] {
			values = append(values, value)
		}
	}
	for left := len(values); left > 0 && len(history) > maxPictured; left /= 2 {
		history = without(history, values[:len(values)-left/2])
	}
	missing := func(op histories.Operation) bool {
		return !slices.ContainsFunc(history, func(h histories.Operation) bool { return h.Invoked == op.Invoked })
	}
	if len(history) > maxPictured || slices.ContainsFunc(core, missing) {
		return core // a chain of compare-and-swaps connects it with all earlier values
	}
	return history
}

// pictured adds the process, node and time of an operation to a model's pictures.
func pictured(model porcupine.Model) porcupine.Model {
	model.DescribeOperationMetadata = func(metadata any) string {
		op, ok := metadata.(histories.Operation)
		if !ok {
			return ""
		}
		return formatContext(op)
	}
	return model
}

// fileName makes a key usable as part of a file name.
func fileName(key string) string { return files.SafeName(key, "-", '_') }
