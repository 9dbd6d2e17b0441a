package command

import (
	"slices"
	"testing"
)

func TestTheIndexesOfAStatusAreProposedByTheirNames(t *testing.T) {
	for answer, want := range map[string][]string{
		`{"term": 3, "lastLogIndex": 9, "commitIndex": 8, "lastApplied": 8}`: {"last: lastLogIndex", "commit: commitIndex"},
		`{"raft": {"last_log_index": "9", "commit_index": "8", "last_snapshot_index": "0"}}`: {
			"last: raft.last_log_index", "commit: raft.commit_index", "snapshot: raft.last_snapshot_index",
		},
		`{"committed": {"index": 8}, "peers": [{"last_index": 7}]}`: {"commit: committed.index"},
		"Role: leader\r\nCommit Index: 8\r\n":                       {`commit: a group of match for "Commit Index"`},
		`{"commit": "5f3a9c1", "last_contact": 12, "applied": 8}`:   nil,
		`{"log_first": 2, "log_last": 9}`:                           {"last: log_last"},
		`17`:                                                        nil,
	} {
		if got := new(Status).proposeIndexes([]byte(answer)); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", answer, got, want)
		}
	}
	if got := (&Status{Commit: "c"}).proposeIndexes([]byte(`{"commit": 8}`)); got != nil {
		t.Errorf("an index that the file has: %q", got)
	}
}

func FuzzProposeIndexes(f *testing.F) {
	f.Add([]byte(`{"a": {"commit": 1}, "last": "2"}`))
	f.Add([]byte("last index = 3"))
	f.Fuzz(func(t *testing.T, answer []byte) {
		if lines := new(Status).proposeIndexes(answer); len(lines) > len(indexNames) {
			t.Errorf("%q", lines)
		}
	})
}
