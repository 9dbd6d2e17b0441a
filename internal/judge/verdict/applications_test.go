package verdict

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
)

func TestAReadThatNeverFindsAnythingIsDoubted(t *testing.T) {
	read := histories.Operation{
		F: "read", Type: histories.OK, Input: histories.Ints(histories.Word("job")), Output: histories.Int(0),
	}
	run := &trial{operations: slices.Repeat([]histories.Operation{read}, minSample)}
	if doubt := doubtIn(run.ownRequests()); !strings.Contains(doubt, "the request job has not worked") {
		t.Errorf("doubt: %q", doubt)
	}
	read.Output = histories.Int(7)
	run.operations = append(run.operations, read)
	if doubt := doubtIn(run.ownRequests()); doubt != "" {
		t.Errorf("after it has found something: %q", doubt)
	}
}
