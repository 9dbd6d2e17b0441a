package operations

import (
	"fmt"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/check"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
)

func TestEachGroupCountsItsOwnRevisions(t *testing.T) {
	for _, c := range []struct {
		groups   [2]string
		declared int
		want     check.Verdict
	}{{[2]string{"a", "b"}, 2, check.Valid}, {[2]string{"a", "a"}, 2, check.Invalid}, {declared: 2, want: check.Valid}, {want: check.Invalid}} {
		run := &check.Run{Groups: c.declared}
		for i, revision := range []int64{9, 8, 10} {
			e := histories.Event{Index: 2 * i, F: "write", Key: fmt.Sprint("k", i%2), Group: c.groups[i%2]}
			done := e
			done.Index, done.Type, done.Revision, done.Group = e.Index+1, histories.OK, revision, ""
			run.History = append(run.History, e, done)
		}
		r := judging.JudgeAll(t.Context(), run, []check.Checker{new(Sessions)})[0]
		if r.Verdict != c.want || r.Verdict == check.Invalid && r.Group != c.groups[0] {
			t.Errorf("%v: %s in group %q: %s", c, r.Verdict, r.Group, r.Summary)
		}
	}
}
