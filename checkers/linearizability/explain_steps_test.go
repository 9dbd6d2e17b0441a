package linearizability

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// steps writes an order in few words, the contradiction last.
func steps(order []checkers.Precedence) string {
	var words []string
	for _, s := range order {
		words = append(words, fmt.Sprintf("%d-%s-%d", s.From, s.Kind, s.To))
	}
	return strings.Join(words, " ")
}

func TestStepsOfAViolationFormACycle(t *testing.T) {
	for lines, want := range map[string]string{
		"p1 n1 write 45\np1 ok\np2 n1 write 52\np2 ok\np8 n3 read\np8 ok 45":                                                                 "0-realtime-1 1-realtime-2 2-rw-1",
		"p1 n1 write 45\np1 ok\np8 n3 read\np8 ok":                                                                                           "0-realtime-1 1-rw-0",
		"p1 n1 write 1\np1 ok\np1 n1 cas 1 2\np2 n2 cas 1 3\np1 ok\np2 ok":                                                                   "0-wr-1 0-wr-2 1-rw-2 2-rw-1",
		"p1 n1 write 1\np2 n1 write 2\np3 n1 read\np3 ok 1\np3 n1 read\np4 n1 read\np3 ok 2\np4 ok 2\np4 n1 read\np4 ok 1\np1 info\np2 info": "",
	} {
		violation := checkers.Find[*checkers.LinearizabilityEvidence](judged(t, ofRegisters(), script(t, lines))).Violations[0]
		got := steps(violation.Order)
		if want != "" && got != want {
			t.Errorf("%s\nin steps: %s, want %s", lines, got, want)
		}
		if n := len(violation.Order); n == 0 || !violation.Order[n-1].Contradicts || violation.Order[0].Contradicts {
			t.Errorf("%s\nnot the last step alone contradicts the others: %s", lines, got)
		}
	}
}

func TestLinearizableHistoriesHaveNoCycle(t *testing.T) {
	cycles := 0
	for seed := range uint64(6000 / share) {
		random := rand.New(rand.NewPCG(seed, 7))
		events := simulate(random, 2+random.IntN(4), 1, 5+random.IntN(20))
		if seed%4 > 0 {
			corrupt(random, events)
		}
		operations := histories.Operations(events)
		if order := explainSteps(operations); order != nil {
			cycles++
			if plainly(operations) {
				t.Fatalf("seed %d: %s, though there is an order\n%s", seed, steps(order), dump(operations))
			}
		}
	}
	if cycles < 100/share {
		t.Errorf("only %d cycles: this proves little", cycles)
	}
}

func TestRevisionsThatGoBackContradictTheOrderOfTime(t *testing.T) {
	events := script(t, "p1 n1 write 1\np1 ok\np2 n3 read\np2 ok 1")
	events[1].Revision, events[3].Revision = 100, 98
	c := ofRegisters()
	c.Limits.Dir = t.TempDir()
	v := checkers.Find[*checkers.LinearizabilityEvidence](judged(t, c, events)).Violations[0]
	if got := steps(v.Order); got != "0-realtime-1 1-revision-0" {
		t.Errorf("in steps: %s", got)
	}
	picture, err := os.ReadFile(filepath.Join(c.Limits.Dir, v.Picture))
	if err != nil || !strings.Contains(string(picture), "revision 98") {
		t.Errorf("Porcupine's picture lacks the revisions (%v)", err)
	}
}

func TestAReadWithALowerRevisionIsStaleOnlyIfItCanBeOfAnotherWrite(t *testing.T) {
	const reads = "p2 n2 read\np2 ok 1\np3 n3 read\np3 ok 1"
	for writes, want := range map[string]checkers.Anomaly{
		"p1 n1 write 1\np1 info\n":                         checkers.WrongRevision,
		"p1 n1 write 1\np1 info\np4 n1 write 1\np4 info\n": checkers.StaleRead,
	} {
		events := script(t, writes+reads)
		events[len(events)-3].Revision = 100
		events[len(events)-1].Revision = 98
		v := checkers.Find[*checkers.LinearizabilityEvidence](judged(t, ofRegisters(), events)).Violations[0]
		if v.Anomaly != want {
			t.Errorf("after %q the anomaly is %q, want %q", writes, v.Anomaly, want)
		}
	}
}

func TestARefusedCompareAndSwapThatTookEffectIsReported(t *testing.T) {
	events := script(t, "p1 n1 write 16\np1 ok\np6 n2 cas 16 17\np6 fail")
	events[3].Refused, events[3].Value, events[3].Attempts = true, histories.Int(17), 2
	v := checkers.Find[*checkers.LinearizabilityEvidence](judged(t, &Checker{Object: Register}, events)).Violations[0]
	if want := "the refused operation took effect (the request was sent 2 times)"; !strings.Contains(v.Explanation, want) {
		t.Errorf("%s\nlacks %q", v.Explanation, want)
	}
}

// TestALongHistoryHasAPictureOfWhatWasAroundTheViolation writes and reads far more than there is room for.
func TestALongHistoryHasAPictureOfWhatWasAroundTheViolation(t *testing.T) {
	var lines strings.Builder
	for i := range 3 * maxPictured {
		fmt.Fprintf(&lines, "p1 n1 write %d\np1 ok\np2 n2 read\np2 ok %d\n", i, i)
	}
	last := 3*maxPictured - 1
	fmt.Fprintf(&lines, "p3 n3 read\np3 ok %d\n", last-2)
	c := ofRegisters()
	events := script(t, lines.String())
	k := &key{operations: histories.Operations(events)}
	budget := newBudget(t.Context(), c.Limits)
	defer budget.close()
	s := &shrinker{checker: c, budget: budget}
	k.decided = c.decide(budget, k.operations)
	prefix := s.earliest(k)
	core, _, _ := s.explain(prefix)
	near := c.near(prefix, core)
	if len(near) > maxPictured || len(near) < maxPictured/4 || plainly(near) {
		t.Errorf("%d operations of %d are pictured, with an order: %t", len(near), len(k.operations), plainly(near))
	}
}

func TestTwoOperationsInTheWrongOrderAreExplained(t *testing.T) {
	for name, c := range map[string]struct {
		object       Object
		lines, steps string
	}{
		"a lost append":      {List, "p1 n1 append 1\np1 ok\np2 n2 append 2\np2 ok\np3 n3 read\np3 ok [1]", "0-realtime-1 1-rw-0"},
		"a lost addition":    {Set, "p1 n1 add 1\np1 ok\np3 n3 read\np3 ok []", "0-realtime-1 1-rw-0"},
		"a lost element":     {Queue, "p1 n1 enqueue 1\np1 ok\np3 n1 read\np3 ok []", "0-realtime-1 1-rw-0"},
		"wrong in any order": {Counter, "p1 n1 add-and-get 1\np1 ok 1\np2 n2 add-and-get 1\np2 ok 1", ""},
		"from nowhere":       {List, "p3 n3 read\np3 ok [7]", ""},
	} {
		v := checkers.Find[*checkers.LinearizabilityEvidence](judged(t, of(c.object), script(t, c.lines))).Violations[0]
		if got := steps(v.Order); got != c.steps {
			t.Errorf("%s: %q, want %q (%s)", name, got, c.steps, v.Explanation)
		}
	}
}
