package verdict

import (
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/rundir"
)

func TestAViolationOutranksAHarnessFailureWhichOutranksUnknown(t *testing.T) {
	for _, c := range []struct {
		verdict checkers.Verdict
		failed  bool
		want    rundir.Status
	}{
		{checkers.Valid, false, rundir.StatusValid},
		{checkers.Unknown, false, rundir.StatusUnknown},
		{checkers.Invalid, false, rundir.StatusInvalid},
		{checkers.Valid, true, rundir.StatusFailed},
		{checkers.Unknown, true, rundir.StatusFailed},
		{checkers.Invalid, true, rundir.StatusInvalid},
	} {
		if got := statusOf(c.verdict, c.failed); got != c.want {
			t.Errorf("%s, harness failed %t: %s, want %s", c.verdict, c.failed, got, c.want)
		}
	}
}
