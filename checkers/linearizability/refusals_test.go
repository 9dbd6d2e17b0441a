package linearizability

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

// refusedSwap returns a history in which the register holds 16, and a swap that expects a value is refused with 16.
func refusedSwap(t *testing.T, expected string) []histories.Event {
	events := script(t, "p1 n1 write 16\np1 ok\np6 n2 cas "+expected+" 17\np6 fail\np1 n1 read\np1 ok 16")
	events[3].Refused = true
	events[3].Value = histories.Int(16)
	return events
}

func TestASwapMustNotBeRefusedWithTheValueThatItExpected(t *testing.T) {
	for expected, want := range map[string]checkers.Verdict{"16": checkers.Invalid, "15": checkers.Valid} {
		events := refusedSwap(t, expected)
		all := []*Checker{{Model: Register.Model()}}
		for _, model := range Register.Models() {
			all = append(all, &Checker{Object: Register, Promised: model})
		}
		for _, c := range all {
			fromFile, err := c.CheckFile(t.Context(), &checkers.Run{}, checktest.WrittenFile(t, events))
			if inMemory := judged(t, c, events); inMemory.Verdict != want || fromFile.Verdict != want || err != nil {
				t.Errorf("a swap from %s, as %q of %q: %s in memory and %s from a file (%v), want %s",
					expected, c.Promised, c.Object, inMemory.Verdict, fromFile.Verdict, err, want)
			}
			if _, alarm := watch(c.Live(), events); !c.promisesLess() && (alarm != nil) != (want == checkers.Invalid) {
				t.Errorf("a swap from %s of %q: the live check has the alarm %v", expected, c.Object, alarm)
			}
		}
	}
}

func TestARefusalWithTheExpectedValueIsExplainedAndConfirmed(t *testing.T) {
	r := judged(t, &Checker{Object: Register}, refusedSwap(t, "16"))
	v := checkers.Find[*checkers.LinearizabilityEvidence](r).Violations[0]
	if !strings.Contains(v.Explanation, "refused although it found the expected value 16") || len(v.Core) != 1 ||
		!strings.HasPrefix(v.Verified, "Porcupine confirms") {
		t.Errorf("%s, with %d operations; %s", v.Explanation, len(v.Core), v.Verified)
	}
}
