package oracle

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

var register = object{
	returns:     []string{"read"},
	conditional: []string{"cas"},
	apply: func(c contents, op *operation) (contents, answer) {
		switch op.f {
		case "write":
			return c.with(op.key, op.argument()), done
		case "cas":
			if !c.first(op.key).Equal(histories.Int(op.arguments()[0])) {
				return c, answer{outcome: refused, value: c.first(op.key), hasFound: true}
			}
			return c.with(op.key, op.arguments()[1]), done
		case "delete":
			if len(c[op.key]) == 0 {
				return c, done
			}
			return c.with(op.key), done
		}
		return c, result(c.first(op.key))
	},
}

// registers returns a system whose clients choose among some operations. The name "stale" stands for a stale read.
func registers(names ...string) func(*rand.Rand) system {
	return storeOf(register, "k", func(s *store) *operation {
		f := pick(s.random, names...)
		switch {
		case f == "write" || f == "cas" && s.lastValue == 0:
			return &operation{f: "write", input: histories.Int(s.newValue())}
		case f == "cas":
			expected := max(1, s.lastValue-s.random.Int64N(2))
			return &operation{f: f, input: histories.Ints(expected, s.newValue())}
		case f == "stale":
			return &operation{f: "read", isStale: true}
		}
		return &operation{f: f}
	})
}

// judgeRegisters returns the oracle of registers whose operations must have an order.
func judgeRegisters(before ordering) func(history) truth {
	return func(h history) truth {
		return correctIf(hasOneValueForEachRevision(h) && register.judge(before)(h) == correct)
	}
}

// written returns the value that a write or a swap stores.
func written(op *operation) histories.Value {
	if op.f == "cas" {
		return histories.Int(op.arguments()[1])
	}
	return op.input
}

// judgeWeakRegisters returns the oracle of a model in which some reads must be regular, and all other reads and
// refusals must find a value that was written. A revision still stands for one value.
func judgeWeakRegisters(mustBeRegular func(h history, read *operation) bool) func(history) truth {
	return func(h history) truth {
		for _, read := range h.acknowledged("read") {
			if !canBeRead(h, read, mustBeRegular(h, read) && !read.isStale) {
				return violation
			}
		}
		for _, swap := range h.where(func(op *operation) bool { return op.f == "cas" && op.hasFound }) {
			if !canBeRead(h, swap, false) || swap.value.Equal(histories.Int(swap.arguments()[0])) {
				return violation
			}
		}
		return correctIf(hasOneValueForEachRevision(h))
	}
}

func canBeRead(h history, read *operation, mustBeRegular bool) bool {
	writes := h.where(func(op *operation) bool { return op.key == read.key && op.f != "read" && op.mayTakeEffect() })
	completed := writes.where(func(op *operation) bool { return mustBeRegular && op.precedes(read) })
	if read.value.IsNil() {
		return len(completed) == 0
	}
	return slices.ContainsFunc(writes, func(write *operation) bool {
		return written(write).Equal(read.value) && !read.precedes(write) && !slices.ContainsFunc(completed, write.precedes)
	})
}

func everyRead(history, *operation) bool { return true }

// isLastOnItsNode reports whether a read is the last final read of its key that its node has answered.
func isLastOnItsNode(h history, read *operation) bool {
	return read.isFinal && !slices.ContainsFunc(h.acknowledged("read"), func(later *operation) bool {
		return later.key == read.key && later.answerer() == read.answerer() && read.precedes(later)
	})
}

func (o *operation) answerer() string {
	return cmp.Or(o.answeredBy, o.node)
}
