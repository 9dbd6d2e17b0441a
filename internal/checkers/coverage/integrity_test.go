package coverage

import (
	"testing"

	"github.com/capsize-raft/capsize/checkers"
)

func TestARunWithADamagedFileIsUnknown(t *testing.T) {
	for want, damaged := range map[checkers.Verdict]map[string]checkers.Damage{
		checkers.Valid: nil, checkers.Unknown: {"db.log": {Why: "db.log is shorter than it was"}},
	} {
		if got := (Integrity{}).Check(t.Context(), &checkers.Run{Damaged: damaged}); got.Verdict != want {
			t.Errorf("%v: %s: %s", damaged, got.Verdict, got.Summary)
		}
	}
}
