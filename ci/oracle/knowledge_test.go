package oracle

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestKnowingMoreNeverFindsLess(t *testing.T) {
	testenv.Slow(t)
	addToInvalidRuns(t, 2)
}

func TestKnowingMoreNeverFindsLessInManyRuns(t *testing.T) {
	testenv.Nightly(t)
	addToInvalidRuns(t, 30)
}

func TestTheManualHasEachExcuseOfAnAddition(t *testing.T) {
	for _, e := range excuses {
		if !strings.Contains(strings.Join(strings.Fields(manual(t, e.page)), " "), e.text) {
			t.Errorf("docs/%s does not say %q", e.page, e.text)
		}
	}
}

func TestEachTraitOfASystemFileIsAnAddition(t *testing.T) {
	for field := range reflect.TypeFor[declared.Traits]().Fields() {
		if key, _, _ := strings.Cut(field.Tag.Get("yaml"), ","); additions["key "+key] == nil {
			t.Errorf("no addition sets the key %s", key)
		}
	}
}

// addToInvalidRuns demands that an invalid run stays invalid with each further addition, unless that is an excuse. The
// runs of the first seed have no additions to begin with, and the others have a random choice of them.
func addToInvalidRuns(t *testing.T, seeds uint64) {
	k := &knowledge{judge: newJudge(t), used: make(map[*excuse]bool)}
	all := slices.Sorted(maps.Keys(additions))
	workloads := allWorkloads()
	for seed := range seeds {
		random := rand.New(rand.NewPCG(seed, 2))
		for _, name := range slices.Sorted(maps.Keys(violations)) {
			c := invalidRun{name, workloads[0], workloads[0].history(random), violations[name], nil}
			if seed > 0 {
				c.additions = someOf(all, random, 10)
			}
			if isInvalid := k.add(c, all); !isInvalid && seed == 0 {
				t.Errorf("%s is not invalid", name)
			}
		}
		for _, w := range workloads {
			h := w.history(random)
			changes := sampleOfChanges(w, h, random, 2)
			at := slices.IndexFunc(changes, func(c change) bool {
				return w.oracle(h.withAnswer(c.position, c.answer)) == violation
			})
			if at < 0 {
				continue
			}
			wrong := h.withAnswer(changes[at].position, changes[at].answer)
			fields := slices.DeleteFunc(slices.Clone(all), func(a string) bool { return !strings.HasPrefix(a, "field ") })
			c := invalidRun{"a wrong answer in " + w.String(), w, wrong, func(*run) {}, someOf(fields, random, 2)}
			k.add(c, append(fields, someOf(all, random, 8)...))
		}
	}
	for _, e := range excuses {
		if !k.used[e] {
			t.Errorf("no run needs the excuse for %s", e.additions)
		}
	}
}

// someOf returns about one of every n names.
func someOf(names []string, random *rand.Rand, n int) []string {
	return slices.DeleteFunc(slices.Clone(names), func(string) bool { return random.IntN(n) > 0 })
}

// invalidRun describes a run with a violation, which may not show with the additions that it has.
type invalidRun struct {
	name      string
	workload  *workload
	truth     history
	violate   func(*run)
	additions []string
}

func (c invalidRun) with(more ...string) *run {
	r := newRun(c.workload, c.truth)
	c.violate(r)
	for _, name := range slices.Concat(c.additions, more) {
		additions[name](r)
	}
	return r
}

// knowledge adds to invalid runs, and notes the excuses that it has needed.
type knowledge struct {
	*judge
	used map[*excuse]bool
}

// add tries each of some additions alone, and reports whether the run was invalid without them.
func (k *knowledge) add(c invalidRun, names []string) (isInvalid bool) {
	before := k.verdictOn(c.with())
	if before.Status != rundir.StatusInvalid {
		return false
	}
	for _, name := range names {
		if slices.Contains(c.additions, name) {
			continue
		}
		r := c.with(name)
		after := k.verdictOn(r)
		if after.Status == rundir.StatusInvalid {
			continue
		}
		at := slices.IndexFunc(excuses, func(e *excuse) bool { return e.covers(name, c.name+": "+before.Kind) })
		if at >= 0 {
			k.used[excuses[at]] = true
			continue
		}
		k.t.Errorf("%s with %q is invalid (%s: %s), but with %q too it is %s (%s):\n%s",
			c.name, c.additions, before.Kind, before.Headline, name, after.Verdict, after.Headline, r.recorded)
	}
	return true
}
