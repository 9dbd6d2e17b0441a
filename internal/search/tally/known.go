package tally

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/known"
)

// AddKnown records the known findings of one test, with the entries that it has not met. They change no status, but the
// reason of the verdict names them.
func (t *Tally) AddKnown(counts []known.Count) {
	tests := slices.Clone(counts)
	for i := range tests {
		tests[i].Count = min(tests[i].Count, 1)
	}
	t.addKnown(min(len(known.Occurred(counts)), 1), tests)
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
		t.known[at].Count += c.Count
		if t.known[at].Example == "" {
			t.known[at].Example = c.Example
		}
	}
}
