package linearizability

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
)

// bothWays checks the registers of a history in memory and from a file.
func bothWays(t *testing.T, limits checkers.Limits, events []histories.Event) map[string]checkers.Result {
	t.Helper()
	c := &Checker{Object: Register, Limits: limits}
	fromFile, err := c.CheckFile(t.Context(), &checkers.Run{}, checktest.WrittenFile(t, events))
	if err != nil {
		t.Fatal(err)
	}
	return map[string]checkers.Result{"in memory": judged(t, c, events), "from a file": fromFile}
}

// replace changes a variable until the end of a test, which therefore must not be parallel.
func replace[T any](t *testing.T, variable *T, value T) {
	original := *variable
	*variable = value
	t.Cleanup(func() { *variable = original })
}

// acceptStaleReads gives the fast method a bug: it forgets when a read began.
func acceptStaleReads(t *testing.T) {
	replace(t, &checkValues, func(ops []registers.Op) registers.Verdict {
		ops = slices.Clone(ops)
		for i := range ops {
			if ops[i].Kind == registers.Read {
				ops[i].Call = -1
			}
		}
		return registers.Check(ops)
	})
}

// useSmallScopes makes a history of a hundred operations a large one.
func useSmallScopes(t *testing.T) {
	replace(t, &defaultScope, scope{operations: 12, keyOperations: 5, stepsPerOperation: 20})
	replace(t, &completeScope, scope{operations: 12, keyOperations: 10, stepsPerOperation: 20})
}

// keyAfterKey returns a history in which the keys k0, k1 and so on have the given histories, one after the other.
func keyAfterKey(t *testing.T, texts ...string) []histories.Event {
	var all []histories.Event
	for i, text := range texts {
		for _, e := range eventsOf(t, text) {
			e.Key, e.Index, e.Time = fmt.Sprint("k", i), len(all), 0
			all = append(all, e)
		}
	}
	return all
}

const (
	freshRead = "0 write 1; 0 ok; 0 write 2; 0 ok; 1 read; 1 ok 2"
	staleRead = "0 write 1; 0 ok; 0 write 2; 0 ok; 1 read; 1 ok 1"
)

func TestPorcupineCatchesABugOfTheFastMethod(t *testing.T) {
	acceptStaleReads(t)
	for way, r := range bothWays(t, checkers.Limits{}, keyAfterKey(t, freshRead, staleRead)) {
		if r.Verdict != checkers.Unknown || !strings.Contains(r.Defect, "k1") {
			t.Errorf("%s: got %s with the defect %q, want unknown with a defect of k1", way, r.Verdict, r.Defect)
		}
	}
	for way, r := range bothWays(t, checkers.Limits{}, keyAfterKey(t, freshRead, freshRead)) {
		if r.Verdict != checkers.Valid || !strings.HasSuffix(r.Summary, "Porcupine confirmed 2 of 2 keys") {
			t.Errorf("%s: got %s, want valid with both keys confirmed: %s", way, r.Verdict, r.Summary)
		}
	}
}

func TestALargeHistoryGetsASampleUnlessAllKeysAreRequired(t *testing.T) {
	useSmallScopes(t)
	texts := slices.Repeat([]string{freshRead}, 16)
	texts[0] += strings.Repeat("; 1 read; 1 ok 2", 4)
	for want, limits := range map[string]checkers.Limits{
		"confirmed 1 of 16 keys, and the beginning of 1": {},
		"confirmed 16 of 16 keys":                        {RequireComplete: true},
	} {
		for way, r := range bothWays(t, limits, keyAfterKey(t, texts...)) {
			if r.Verdict != checkers.Valid || !strings.HasSuffix(r.Summary, want) {
				t.Errorf("%s: got %s, want valid and %q: %s", way, r.Verdict, want, r.Summary)
			}
		}
	}

	acceptStaleReads(t)
	texts[15] = staleRead
	for way, r := range bothWays(t, checkers.Limits{RequireComplete: true}, keyAfterKey(t, texts...)) {
		if !strings.Contains(r.Defect, "k15") {
			t.Errorf("%s: got the defect %q, want one of the last key", way, r.Defect)
		}
	}
}

// Porcupine tries the concurrent writes in the order of their beginning, but the first one took effect last.
func TestAKeyOnWhichPorcupineGivesUpKeepsItsVerdict(t *testing.T) {
	var begin, end string
	for process := range 30 {
		begin += fmt.Sprintf("%d write %d; ", process, process+1)
		end += fmt.Sprintf("%d ok; ", process)
	}
	for way, r := range bothWays(t, checkers.Limits{}, keyAfterKey(t, begin+end+"0 read; 0 ok 1", freshRead)) {
		if r.Verdict != checkers.Valid || checkers.Find[*checkers.LinearizabilityEvidence](r).Confirmed != 1 {
			t.Errorf("%s: got %s, want valid with one key confirmed: %s", way, r.Verdict, r.Summary)
		}
	}
}

func TestACutInTheMiddleOfOperationsIsNoDefect(t *testing.T) {
	useSmallScopes(t)
	beginnings := 0
	for seed := range uint64(400 / share) {
		random := rand.New(rand.NewPCG(seed, 118))
		r := replicas{
			object: Register, operations: 3 + random.IntN(30), processes: 1 + random.IntN(5), keys: 1 + random.IntN(3),
			values: 3 * random.IntN(2), lag: random.IntN(2), indeterminate: true,
		}
		events := r.run(random)
		for i := range events {
			events[i].Stale = events[i].F == "read" && seed%2 == 0
		}
		for way, result := range bothWays(t, checkers.Limits{}, events) {
			if result.Defect != "" {
				t.Errorf("seed %d, %s: %s, want no defect\n%s", seed, way, result.Defect, dump(histories.Operations(events)))
			}
			beginnings += checkers.Find[*checkers.LinearizabilityEvidence](result).ConfirmedBeginnings
		}
	}
	if beginnings == 0 {
		t.Error("no key was cut, so this test shows nothing")
	}
}
