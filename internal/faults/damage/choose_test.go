package damage

import (
	"math/rand/v2"
	"testing"
)

var stored = writtenBytes{
	"log/000a.wal": 1 << 20, "log/000b.wal": 1 << 20, "log/000c.wal": 1 << 20, "snap/0009.snap": 900,
	"vote": 16, "lock": 0,
}

func TestEveryKindOfFileAndBothOfItsEndsAreDamaged(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	chosen := make(map[string]int)
	var heads, tails int
	for range 600 {
		chosen[stored.Choose(random)]++
		switch at := stored.ChooseByte(random, "log/000a.wal"); {
		case at < edgeBytes:
			heads++
		case at >= 1<<20-edgeBytes:
			tails++
		}
	}
	if chosen["vote"] < 150 || chosen["snap/0009.snap"] < 150 || len(chosen) != 5 || heads < 100 || tails < 50 {
		t.Errorf("%v, %d at the beginning and %d at the end", chosen, heads, tails)
	}
}

func TestOnlyTheEndOfTheLogLooksLikeAnInterruptedWrite(t *testing.T) {
	for name, isLast := range map[string]bool{"log/000b.wal": false, "log/000c.wal": true, "snap/0009.snap": false} {
		end := stored[name] - 1
		if got := stored.Following(name, end, "*.wal"); (got == 0) != isLast {
			t.Errorf("%s: %d bytes follow", name, got)
		}
		if got := stored.Following(name, end, ""); got != 0 {
			t.Errorf("%s without a pattern: %d bytes follow", name, got)
		}
	}
}
