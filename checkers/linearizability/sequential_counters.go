package linearizability

import (
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// counterSum is a sum that the counter of a key may have.
type counterSum struct {
	key string
	sum int64
}

// sumDemands are the successful operations that need a counter to have a certain sum.
type sumDemands struct {
	reads int
	// isIncreased is true if the result of an addition shows that it has found this sum.
	isIncreased bool
}

// growingCounter is a state of the model that [withLookahead] returns.
type growingCounter struct {
	inner any
	sum   int64
	// reads counts the reads that have returned the sum so far.
	reads int
}

// withLookahead returns a model of counters that allows the same complete orders, but rejects an addition at once if
// another operation still needs the current sum, to which a growing counter never returns. Without that, the search
// notices a stale read only when its process has no other step left, and then tries all orders of the steps in between.
func withLookahead(counter search.Model, keys []*key) search.Model {
	demands, onlyGrow := demandsOf(keys)
	if !onlyGrow || counter.Step == nil || counter.Equal != nil {
		return counter
	}
	return search.Model{
		Reads: counter.Reads,
		Init:  func() any { return growingCounter{inner: counter.Init()} },
		Step: func(state, input, output any) (bool, any) {
			now := state.(growingCounter)
			op := input.(histories.Operation)
			isLegal, inner := counter.Step(now.inner, input, output)
			if op.F == "read" {
				if op.Type == histories.OK {
					now.reads++
				}
				return isLegal, now
			}
			demand := demands[counterSum{op.Key, now.sum}]
			isItsTurn := now.reads == demand.reads && (showsSum(&op) || !demand.isIncreased)
			delta, _ := op.Input.Int()
			return isLegal && isItsTurn, growingCounter{inner: inner, sum: now.sum + delta}
		},
	}
}

// demandsOf returns what the operations need of each sum, and whether all additions are positive.
func demandsOf(keys []*key) (demands map[counterSum]sumDemands, onlyGrow bool) {
	demands = make(map[counterSum]sumDemands)
	for _, k := range keys {
		for i := range k.operations {
			op := &k.operations[i]
			delta, _ := op.Input.Int()
			result, _ := op.Output.Int()
			switch {
			case op.F == "read" && op.Type == histories.OK:
				demand := demands[counterSum{op.Key, result}]
				demand.reads++
				demands[counterSum{op.Key, result}] = demand
			case op.F == "read":
			case delta <= 0:
				return nil, false
			case showsSum(op):
				demand := demands[counterSum{op.Key, result - delta}]
				demand.isIncreased = true
				demands[counterSum{op.Key, result - delta}] = demand
			}
		}
	}
	return demands, true
}

func showsSum(addition *histories.Operation) bool {
	return addition.F == "add-and-get" && addition.Type == histories.OK
}
