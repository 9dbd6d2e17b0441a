package histories

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Storage is where a node had written when a fault of its disk was healed. Such a fault reaches only Data.
type Storage struct {
	Node string `json:"node"`
	Data string `json:"data"`
	// Used reports that Data has held more than a pid file or a lock file at some time.
	Used bool `json:"used,omitempty"`
	// Elsewhere are some files outside of Data that the node has written. They are listed only if Used is false.
	Elsewhere []string `json:"elsewhere,omitempty"`
	// ReadBack are the files outside of Data that have a key of the clients, and that the node read after a restart. So
	// they are a part of its state, and no log for people.
	ReadBack []string `json:"readBack,omitempty"`
}

// StorageIn returns the last Storage of each node in a history, by name. An earlier one may be from before the node had
// any state.
func StorageIn(events []Event) (nodes []Storage) {
	latest := make(map[string]Storage)
	for i := range events {
		if fault := events[i].Fault; fault != nil {
			for _, storage := range fault.Storage {
				latest[storage.Node] = storage
			}
		}
	}
	for _, node := range slices.Sorted(maps.Keys(latest)) {
		nodes = append(nodes, latest[node])
	}
	return nodes
}

// StorageProblems says for which of some nodes disk faults miss the state, and why. A node that writes no file at all
// may be a proxy or a witness, so it has no problem if another node uses its data directory.
func StorageProblems(nodes []Storage) (problems []string) {
	someUsed := slices.ContainsFunc(nodes, func(s Storage) bool { return s.Used })
	for _, s := range nodes {
		if problem := s.problem(someUsed); problem != "" {
			problems = append(problems, problem)
		}
	}
	return problems
}

func (s Storage) problem(mayBeStateless bool) string {
	switch {
	case len(s.ReadBack) > 0:
		return fmt.Sprintf("%s keeps its state in %s, outside of its data directory %s", s.Node,
			strings.Join(s.ReadBack, ", "), s.Data)
	case s.Used:
		return ""
	case len(s.Elsewhere) > 0:
		return fmt.Sprintf("%s has stored nothing in its data directory %s, but it wrote %s", s.Node, s.Data,
			strings.Join(s.Elsewhere, ", "))
	case mayBeStateless:
		return ""
	}
	return fmt.Sprintf("%s has stored nothing in its data directory %s, and no other file of it was found", s.Node, s.Data)
}
