package oracle

import (
	"math/rand/v2"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/workloads/model"
)

// In these histories, a refused compare-and-swap repeats its argument if it does not report what it has found.
const registerModel = `
def init(state):
    state.value = None

def read(state, op):
    require(op.result != "ok" or op.answer == state.value, "the register has another value")

def write(state, op):
    state.value = op.value

def delete(state, op):
    state.value = None

def cas(state, op):
    expected, new = op.value
    if op.result == "ok":
        require(state.value == expected, "the register has another value")
        state.value = new
    else:
        require(state.value != expected, "the register has the expected value")
        require(op.answer in [op.value, state.value], "the refusal reports another value")
`

func TestARegisterInStarlarkAgreesWithTheBuiltInChecker(t *testing.T) {
	compiled, err := model.Compile(declared.Source{File: "register.star", Text: registerModel})
	if err != nil {
		t.Fatal(err)
	}
	builtIn := &linearizability.Checker{Object: linearizability.Register}
	counts := make(map[checkers.Verdict]int)
	compare := func(h history) {
		run := &checkers.Run{Nodes: nodes, History: h.events()}
		got := model.Checker{Model: compiled}.Check(t.Context(), run)
		for i := range run.History { // A model sees no revisions.
			run.History[i].Revision = 0
		}
		want := builtIn.Check(t.Context(), run)
		if got.Verdict != want.Verdict || got.Defect != "" {
			t.Fatalf("the model finds it %s: %s\nthe built-in checker finds it %s: %s\n%s", got.Verdict, got.Summary,
				want.Verdict, want.Summary, h)
		}
		counts[got.Verdict]++
	}
	for _, w := range registerWorkloads() {
		for seed := range uint64(10) {
			random := rand.New(rand.NewPCG(seed, 2))
			h := w.history(random)
			compare(h)
			for _, one := range sampleOfChanges(w, h, random, changesPerField) {
				compare(h.withAnswer(one.position, one.answer))
			}
		}
	}
	if counts[checkers.Valid] < 100 || counts[checkers.Invalid] < 100 {
		t.Errorf("the verdicts are %v", counts)
	}
}
