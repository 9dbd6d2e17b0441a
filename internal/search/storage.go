package search

import (
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// storage records where each node has written in the tests so far. A single test may have hit a node without state, or
// hit it before its first write, so only all tests together show whether disk faults reach the data.
type storage map[string]histories.Storage

// add keeps the most telling record for each node. Data that was read back from elsewhere tells most, and a used data
// directory tells more than an unused one.
func (s storage) add(o *trial.Outcome) {
	for _, next := range histories.StorageIn(o.Run.History) {
		known := s[next.Node]
		isUnknown := len(known.ReadBack) == 0 && !known.Used
		if len(next.ReadBack) > 0 || isUnknown {
			s[next.Node] = next
		}
	}
}

// problem says why disk faults miss the data. It returns "" if they do not.
func (s storage) problem() string {
	nodes := lists.Map(slices.Sorted(maps.Keys(s)), func(node string) histories.Storage { return s[node] })
	problems := histories.StorageProblems(nodes)
	if len(problems) == 0 {
		return ""
	}
	return "Disk faults do not reach the data: " + problems[0] +
		"; let the program store everything in the directory that `data` names (in Go, Process.Data; for Maelstrom, " +
		"its working directory)"
}
