package tally

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/findings/known"
)

// AddKnown records the known findings of one test. counts also has the entries that the test has not met, with a count
// of 0. AddKnown reports whether the test is the first to meet some entry, in which case its report must be kept.
func (t *Tally) AddKnown(counts []known.Count, report string) (isFirst bool) {
	before := len(known.Occurred(t.known))
	// A tally counts tests, however often each of them has met an entry.
	byEntry := slices.Clone(counts)
	for i := range byEntry {
		if byEntry[i].Count > 0 {
			byEntry[i].Count = 1
			byEntry[i].Report = report
		}
	}
	if known.IsCutOff(counts) {
		t.cutOffTests++
	}
	testsWithFinding := 0
	if len(known.Occurred(counts)) > 0 {
		testsWithFinding = 1
	}
	t.addKnown(testsWithFinding, byEntry)
	return len(known.Occurred(t.known)) > before
}

// addKnown adds the number of tests with any known finding, and the number of tests for each entry.
func (t *Tally) addKnown(tests int, byEntry []known.Count) {
	t.knownTests += tests
	// Copies of a tally share the slice, so it must not be changed in place.
	t.known = slices.Clone(t.known)
	for _, c := range byEntry {
		at := slices.IndexFunc(t.known, func(other known.Count) bool { return other.Entry == c.Entry })
		if at < 0 {
			t.known = append(t.known, c)
			continue
		}
		if t.known[at].Count == 0 {
			// The first test that meets an entry provides its example.
			t.known[at].Example = c.Example
			t.known[at].Report = c.Report
		}
		t.known[at].Count += c.Count
	}
}
