package store

import (
	"hash/crc32"
	"net/http"
)

// Group is a node's replica in one Raft group.
type Group struct {
	Store *Store
	Node  Node
}

// groups are the groups of a node. Their names are 1, 2, 3 …
type groups []Group

// of returns the group that holds a key.
func (all groups) of(key string) Group {
	return all[crc32.ChecksumIEEE([]byte(key))%uint32(len(all))]
}

// report answers with what a single group reports, or with a list of that and the name of each group.
func (all groups) report(of func(g Group, name int) any) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if len(all) == 1 {
			answer(w, http.StatusOK, of(all[0], 0))
			return
		}
		list := make([]any, len(all))
		for i, g := range all {
			list[i] = of(g, i+1)
		}
		answer(w, http.StatusOK, map[string]any{"groups": list})
	}
}

func statusOf(g Group, name int) any {
	return struct {
		Group int `json:"group,omitempty"`
		Status
	}{name, g.Node.Status()}
}

func stateOf(g Group, name int) any {
	return struct {
		Group int `json:"group,omitempty"`
		State
	}{name, g.Store.State()}
}
