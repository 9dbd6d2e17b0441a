// Package etcdraft compares the reference node with go.etcd.io/raft, and checks traces of that library. It is a module
// of its own, because a requirement in Capsize's go.mod would raise the version of the library in every module that
// imports Capsize, and so change the system under test.
package etcdraft

import (
	"fmt"
	"testing"

	. "github.com/capsize-raft/capsize/raftnode/raft"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func describe(m Message) string {
	s := fmt.Sprintf("%d->%d %v term %d at %d/%d %s commit %d", m.From, m.To, m.Type, m.Term, m.Index, m.LogTerm,
		describeEntries(m.Entries), m.Commit)
	if m.Reject {
		s += fmt.Sprintf(" rejected, hint %d", m.RejectHint)
	}
	if m.Snapshot != nil {
		s += fmt.Sprintf(" snapshot %+v", m.Snapshot.Metadata)
	}
	if len(m.Context) > 0 {
		s += fmt.Sprintf(" context %q", m.Context)
	}
	return s
}

func describeEntries(entries []Entry) string {
	words := make([]string, len(entries))
	for i, e := range entries {
		words[i] = fmt.Sprintf("%d/%d %v %q", e.Index, e.Term, e.Type, e.Data)
	}
	return fmt.Sprint(words)
}
