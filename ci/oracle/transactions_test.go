package oracle

import (
	"math/rand/v2"
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// transactions returns the specification of transactions whose steps change a key with "append" or with "w".
func transactions(change string) object {
	return object{
		returns: []string{"txn"},
		isSame: func(got, want histories.Value) bool {
			return slices.EqualFunc(steps(got), steps(want), func(a, b histories.Micro) bool {
				return isSameValue(a.Value, b.Value)
			})
		},
		apply: func(c contents, op *operation) (contents, answer) {
			all := slices.Clone(steps(op.input))
			for i, step := range all {
				switch {
				case step.F == "append":
					c = c.with(step.Key, append(slices.Clone(c[step.Key]), number(step.Value))...)
				case step.F == "w":
					c = c.with(step.Key, number(step.Value))
				case change == "append":
					all[i].Value = histories.Ints(c[step.Key]...)
				default:
					all[i].Value = c.first(step.Key)
				}
			}
			return c, result(histories.Micros(all...))
		},
	}
}

func transactionalStore(change string) func(*rand.Rand) system {
	return func(random *rand.Rand) system {
		s := newStore(transactions(change), random, "", func(s *store) *operation {
			all := make([]histories.Micro, 1+random.IntN(3))
			for i := range all {
				all[i] = histories.Micro{F: "r", Key: pick(random, "x", "y")}
				if random.IntN(2) == 0 {
					all[i].F = change
					all[i].Value = histories.Int(s.newValue())
				}
			}
			return &operation{f: "txn", input: histories.Micros(all...)}
		})
		s.keys = []string{""}
		s.final = func(string) *operation {
			reads := histories.Micros(histories.Micro{F: "r", Key: "x"}, histories.Micro{F: "r", Key: "y"})
			return &operation{f: "txn", input: reads}
		}
		return s
	}
}

func judgeTransactions(change string, before ordering) func(history) truth {
	return func(h history) truth {
		for _, op := range h.acknowledged("txn") {
			if !slices.EqualFunc(steps(op.input), steps(op.value), func(asked, got histories.Micro) bool {
				return asked.F == got.F && asked.Key == got.Key && (asked.F == "r" || asked.Value.Equal(got.Value))
			}) {
				return undecidable
			}
		}
		return transactions(change).judge(before)(h)
	}
}
