package tally

import (
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// matchedPerUnmatched says how many tests whose answers all matched a rule of the system file outweigh one test with an
// unmatched answer. A majority is not enough, because a missing rule, such as the one for "not found", may matter in
// only a few tests.
const matchedPerUnmatched = 100

// addFeatures adds up how often each part of the system file has worked, and how often it was in doubt.
func (t *Tally) addFeatures(more rundir.Features) {
	if t.features == nil && len(more) > 0 {
		t.features = make(rundir.Features)
	}
	for name, added := range more {
		sum := t.features[name]
		sum.Worked += added.Worked
		sum.Doubted += added.Doubted
		// Taking the maximum gives the same text for any order of the tests.
		sum.Doubt = max(sum.Doubt, added.Doubt)
		t.features[name] = sum
	}
}

// doubt returns a doubt about the system file that the other tests do not outweigh, or "" if there is none. A doubt is
// weighed against the other tests, because the faults of one test can starve an operation that works in thousands.
func (t *Tally) doubt() string {
	for _, name := range slices.Sorted(maps.Keys(t.features)) {
		f := t.features[name]
		weight := 1
		if name == rundir.NeedAnswerRules {
			weight = matchedPerUnmatched
		}
		if f.Doubted > 0 && f.Worked <= weight*f.Doubted {
			return f.Doubt
		}
	}
	return ""
}
