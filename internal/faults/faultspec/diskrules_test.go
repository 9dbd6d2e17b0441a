package faultspec

import (
	"math/rand/v2"
	"syscall"
	"testing"
	"time"
)

func TestOnlyAFinalRuleKeepsATornWriteFromBeingRepaired(t *testing.T) {
	for final, want := range map[bool]syscall.Errno{true: syscall.EIO, false: 0} {
		set := RuleSet{}.Replace([]Rule{{On: OnWrite, Effect: EffectTorn, Count: 1, Final: final}})
		write := func(offset int64) DiskVerdict {
			o := DiskOperation{On: OnWrite, Offset: offset, Size: 20, Data: true}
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
