package tally

import (
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// testsPerStray is the number of tests whose answers all matched a rule that outweigh one with unmatched results. A
// majority is not enough here, because a missing rule, such as that for "not found", may matter in only a few tests.
const testsPerStray = 100

// addFeatures counts what tests have shown of the system file.
func (t *Tally) addFeatures(more rundir.Features) {
	if t.features == nil && len(more) > 0 {
		t.features = make(rundir.Features)
	}
	for name, added := range more {
		sum := t.features[name]
		sum.Worked += added.Worked
		sum.Doubted += added.Doubted
		sum.Doubt = max(sum.Doubt, added.Doubt) // the same for any order of the tests
		t.features[name] = sum
	}
}

// doubt returns a doubt about the system file that the other tests do not outweigh; "" if there is none. The faults of
// one test can starve an operation that works in thousands of others.
func (t *Tally) doubt() string {
	for _, name := range slices.Sorted(maps.Keys(t.features)) {
		f := t.features[name]
		weight := 1
		if name == rundir.NeedAnswerRules {
			weight = testsPerStray
		}
		if f.Doubted > 0 && f.Worked <= weight*f.Doubted {
			return f.Doubt
		}
	}
	return ""
}
