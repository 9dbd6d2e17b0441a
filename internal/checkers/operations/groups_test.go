package operations

import (
	"fmt"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
)

func TestEachGroupCountsItsOwnRevisions(t *testing.T) {
	for _, c := range []struct {
		groups   [2]string
		declared int
		want     checkers.Verdict
	}{{[2]string{"a", "b"}, 2, checkers.Valid}, {[2]string{"a", "a"}, 2, checkers.Invalid}, {declared: 2, want: checkers.Valid}, {want: checkers.Invalid}} {
		run := &checkers.Run{Groups: c.declared}
		for i, revision := range []int64{9, 8, 10} {
			e := histories.Event{Index: 2 * i, F: "write", Key: fmt.Sprint("k", i%2), Group: c.groups[i%2]}
			done := e
			done.Index, done.Type, done.Revision, done.Group = e.Index+1, histories.OK, revision, ""
			run.History = append(run.History, e, done)
		}
		r := judging.JudgeAll(t.Context(), run, []checkers.Checker{new(Sessions)})[0]
		if r.Verdict != c.want || r.Verdict == checkers.Invalid && r.Group != c.groups[0] {
			t.Errorf("%v: %s in group %q: %s", c, r.Verdict, r.Group, r.Summary)
		}
	}
}
