package tally

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/findings/known"
)

// AddKnown records the known findings of one test, with the entries that it has not met. It reports whether the test is
// the first one of an entry, so that its report must be kept.
func (t *Tally) AddKnown(counts []known.Count, report string) (isFirst bool) {
	before := len(known.Occurred(t.known))
	tests := slices.Clone(counts)
	for i := range tests {
		if tests[i].Count > 0 {
			tests[i].Count = 1
			tests[i].Report = report
		}
	}
	if known.IsCutOff(counts) {
		t.cutOffTests++
	}
	t.addKnown(min(len(known.Occurred(counts)), 1), tests)
	return len(known.Occurred(t.known)) > before
}

// addKnown adds the numbers of tests with any known finding, and with those of each entry.
func (t *Tally) addKnown(tests int, byEntry []known.Count) {
	t.knownTests += tests
	t.known = slices.Clone(t.known) // copies of a tally share it
	for _, c := range byEntry {
		at := slices.IndexFunc(t.known, func(other known.Count) bool { return other.Entry == c.Entry })
		if at < 0 {
			t.known = append(t.known, c)
			continue
		}
		if t.known[at].Count == 0 {
			t.known[at].Example = c.Example
			t.known[at].Report = c.Report
		}
		t.known[at].Count += c.Count
	}
}
