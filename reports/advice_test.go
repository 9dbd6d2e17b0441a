package reports

import (
	"strings"
	"testing"
)

func TestAdviceNeedsMoreThanAnEventThatWasNearInTime(t *testing.T) {
	const (
		ownTerm  = "an entry of its own term"
		majority = "waits for a majority"
		n2Wins   = "400 isolate n1; 900 leads n2 2" + missedByN2
		seenOnN1 = "100 isolate n2; 200 acknowledges n1 1 220; 210 stored n1 1; "
		n3Misses = "950 misses n3 1 960; 1000 returns n3 1 1010"
		inApply  = " panic: nil map||goroutine 7 [running]:|main.(*shop).Apply(0x1)| /src/shop.go:31 +0x1|" +
			"github.com/hashicorp/raft.(*Raft).runFSM(0x2)| /go/pkg/mod/raft/fsm.go:90 +0x2"
	)
	for name, c := range map[string]struct{ statements, wanted, unwanted string }{
		"a new leader misses an older write": {committed + "300 isolate n1; 900 leads n3 2; " + n3Misses, ownTerm, "lease"},
		"it has committed a write since": {
			committed + "300 isolate n1; 900 leads n3 2; 910 acknowledges n3 2 920; " + n3Misses, "a read waits", ownTerm,
		},
		"it misses its own write": {
			"800 leads n3 2; 900 acknowledges n3 1 920; " + n3Misses, "which n3 had acknowledged", ownTerm,
		},
		"a paused leader": {
			"100 leads n3 2; 200 pause n3 940; 700 acknowledges n2 1 720; " + n3Misses, "outlast a pause", ownTerm,
		},
		"a leader that is paused while another answers": {
			"100 leads n3 2; 200 pause n3 940; 700 acknowledges n2 1 720; " + n3Misses,
			"n3 was paused at the time of the answer of n2", ownTerm,
		},
		"a paused follower": {
			"100 follows n3 1; 200 pause n3 940; 700 acknowledges n1 1 720; " + n3Misses,
			"The last status of n3 before 0.950 s was follower", "lease",
		},
		"no follower stored the write":  {seenOnN1 + n2Wins, majority, "compacted"},
		"a snapshot may hide it":        {seenOnN1 + "230 taken n3; " + n2Wins, "compacted log", majority},
		"the voter has compacted it":    {committed + "230 taken n3; " + n2Wins, "compacted log", majority},
		"another node has compacted it": {committed + "230 taken n1; " + n2Wins, "how voters compare", "compacted"},
		"a conflict after a restart": {
			"100 kill n2 500; 520 exits n2 panic: entry 9 would overwrite the committed log", "counts as committed", "storage",
		},
		"any panic after a restart":               {"100 kill n2 500; 520 exits n2 replayed 9 entries|panic: bad term", "restarted", "Look at"},
		"a bad file after a restart":              {"100 kill n2 500; 520 exits n2 panic: bad checksum", "storage", "voters"},
		"no start after a power failure":          {"100 power-failure n2 500; 520 exits n2 panic: bad term", "storage", "voters"},
		"it had started":                          {"100 power-failure n2 500; 510 follows n2 1; 520 exits n2 panic: bad term", "restarted", "Look at"},
		"Apply crashes":                           {"600 exits n2" + inApply, "shop.go:31", "Restore"},
		"it does after an installation":           {"500 installed n2; 600 exits n2" + inApply, "Restore", "had called"},
		"it does after a restart from a snapshot": {"100 taken n2; 200 kill n2 500; 600 exits n2" + inApply, "Restore", "had called"},
		"it does on other nodes too":              {"500 installed n2; 600 exits n2" + inApply + "; 601 exits n3" + inApply, "shop.go:31", "Restore"},
		"it does on a leader that has served": {
			"100 installed n2; 200 leads n2 2; 300 acknowledges n2 1 320; 600 exits n2" + inApply, "shop.go:31", "Restore",
		},
	} {
		cause := execute(t, c.statements).Cause()
		got := cause.Text + " " + cause.Advice()
		if !strings.Contains(got, c.wanted) || strings.Contains(got, c.unwanted) || strings.Count(got, "shop.go") > 1 {
			t.Errorf("%s: %s", name, got)
		}
	}
}
