package diskrules

import (
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

func TestOnlyAFinalRuleKeepsATornWriteFromBeingRepaired(t *testing.T) {
	for final, want := range map[bool]syscall.Errno{true: syscall.EIO, false: 0} {
		set := Set{}.Replace([]faultspec.Rule{{On: faultspec.OnWrite, Effect: faultspec.EffectTorn, Count: 1, Final: final}})
		write := func(offset int64) Verdict {
			o := Operation{On: faultspec.OnWrite, Offset: offset, Size: 20, Data: true}
			return set.Judge(o, time.Time{}, rand.New(rand.NewPCG(1, 1)))
		}
		if v := write(0); v.Torn || v.Errno != 0 {
			t.Errorf("final %t: a write within a sector gets %+v", final, v)
		}
		if v := write(SectorSize - 10); !v.Torn || v.Keep != 10 {
			t.Errorf("final %t: a write across two sectors gets %+v", final, v)
		}
		if v := write(SectorSize - 10); v.Torn || v.Errno != want {
			t.Errorf("final %t: its repetition gets %+v", final, v)
		}
	}
}
