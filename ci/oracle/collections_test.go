package oracle

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/histories"
)

// collect is the specification of a list, and of a set if the order of a read does not matter.
func collect(c contents, op *operation) (contents, answer) {
	if op.f == "read" {
		return c, result(histories.Ints(c[op.key]...))
	}
	return c.with(op.key, append(slices.Clone(c[op.key]), op.argument())...), done
}

var (
	list = object{returns: []string{"read"}, apply: collect}
	set  = object{returns: []string{"read"}, apply: collect, isSame: func(got, want histories.Value) bool {
		return slices.Equal(slices.Sorted(slices.Values(elements(got))), slices.Sorted(slices.Values(elements(want))))
	}}
)

func elements(v histories.Value) []int64 {
	all, _ := v.Elements()
	return all
}

// changesOrReads returns the requests of clients that add new values with one operation, and also perform others.
func changesOrReads(change string, others ...string) func(*store) *operation {
	return func(s *store) *operation {
		if s.random.IntN(2) == 0 {
			return &operation{f: change, input: histories.Int(s.newValue())}
		}
		return &operation{f: pick(s.random, others...)}
	}
}

var counter = object{
	returns: []string{"read", "add-and-get"},
	isSame:  func(got, want histories.Value) bool { return number(got) == number(want) },
	apply: func(c contents, op *operation) (contents, answer) {
		sum := number(c.first(op.key)) + op.argument()
		switch op.f {
		case "read":
			return c, result(histories.Int(sum))
		case "add":
			return c.with(op.key, sum), done
		}
		return c.with(op.key, sum), result(histories.Int(sum))
	},
}

// number returns the integer of a value. A counter that does not exist is 0.
func number(v histories.Value) int64 {
	n, _ := v.Int()
	return n
}

func counterRequest(s *store) *operation {
	if f := pick(s.random, "add", "add-and-get", "read"); f != "read" {
		return &operation{f: f, input: histories.Int(1)}
	}
	return &operation{f: "read"}
}

var queue = object{
	returns: []string{"read", "dequeue"},
	apply: func(c contents, op *operation) (contents, answer) {
		switch {
		case op.f != "dequeue":
			return collect(c, op)
		case len(c[op.key]) == 0:
			return c, done
		}
		return c.with(op.key, c[op.key][1:]...), result(c.first(op.key))
	},
}

// judgeWeakQueues returns the oracle of a queue whose elements may come out in any order. In an eventual queue they may
// also come out again, and only the last reads must have those that have not.
func judgeWeakQueues(isEventual bool) func(history) truth {
	return func(h history) truth {
		for _, op := range h.acknowledged("read", "dequeue") {
			isRegular := op.f == "read" && (!isEventual || isLastOnItsNode(h, op))
			if !hasOnlyAdded(h, op) || isRegular && hasLostElements(h, op) || !isEventual && repeatsElement(h, op) {
				return violation
			}
			if !isEventual && isEmptyAtTheEnd(h, op) && hasLostElements(h, &operation{key: op.key, call: op.call, end: never}) {
				return violation
			}
		}
		return correct
	}
}

// never is later than all events.
const never = math.MaxInt

// isEmptyAtTheEnd reports whether a dequeue has found nothing after all enqueues had ended.
func isEmptyAtTheEnd(h history, dequeue *operation) bool {
	return dequeue.f == "dequeue" && dequeue.value.IsNil() && !slices.ContainsFunc(h, func(op *operation) bool {
		return op.f == "enqueue" && op.key == dequeue.key && op.mayTakeEffect() && op.end > dequeue.call
	})
}

// hasLostElements reports whether a read lacks more acknowledged elements than dequeues can have removed.
func hasLostElements(h history, read *operation) bool {
	earlier := h.where(func(op *operation) bool { return op.key == read.key && !read.precedes(op) })
	shown := returned(read)
	for _, dequeue := range earlier.acknowledged("dequeue") {
		shown = append(shown, returned(dequeue)...)
	}
	missing := earlier.acknowledged("enqueue").where(func(op *operation) bool {
		return op.precedes(read) && !slices.Contains(shown, op.argument())
	})
	return len(missing) > len(earlier.where(func(op *operation) bool { return op.f == "dequeue" && op.outcome == info }))
}

// repeatsElement reports whether an operation returns an element twice, or one that an earlier dequeue has removed.
func repeatsElement(h history, op *operation) bool {
	all := returned(op)
	for _, dequeue := range h.acknowledged("dequeue") {
		if dequeue != op && dequeue.key == op.key && (op.f == "dequeue" || dequeue.precedes(op)) {
			all = append(all, returned(dequeue)...)
		}
	}
	return hasRepetition(all)
}

func hasRepetition(all []int64) bool {
	return len(slices.Compact(slices.Sorted(slices.Values(all)))) < len(all)
}

// returned lists the elements in the result of a read or a dequeue.
func returned(op *operation) []int64 {
	if element, isSingle := op.value.Int(); isSingle {
		return []int64{element}
	}
	return slices.Clone(elements(op.value))
}

// judgeWeakSets returns the oracle of a model in which some reads must have all completed additions.
func judgeWeakSets(mustBeRegular func(h history, read *operation) bool) func(history) truth {
	return func(h history) truth {
		for _, read := range h.acknowledged("read") {
			if hasRepetition(returned(read)) || !hasOnlyAdded(h, read) || mustBeRegular(h, read) && !hasAllEarlier(h, read) {
				return violation
			}
		}
		return correct
	}
}

// hasOnlyAdded reports whether each element of a read can have been added before the read ended.
func hasOnlyAdded(h history, read *operation) bool {
	for _, element := range returned(read) {
		if !slices.ContainsFunc(h, func(op *operation) bool {
			return op.key == read.key && op.input.Equal(histories.Int(element)) && op.mayTakeEffect() && !read.precedes(op)
		}) {
			return false
		}
	}
	return true
}

// hasAllEarlier reports whether a read has each element that was acknowledged or read before it began.
func hasAllEarlier(h history, read *operation) bool {
	for _, op := range h.acknowledged("add", "read") {
		known := []int64{op.argument()}
		if op.f == "read" {
			known = elements(op.value)
		}
		for _, element := range known {
			if op.key == read.key && op.precedes(read) && !slices.Contains(elements(read.value), element) {
				return false
			}
		}
	}
	return true
}

// judgeWeakCounters returns the oracle of a model in which some reads must have all completed additions.
func judgeWeakCounters(mustBeRegular func(h history, read *operation) bool) func(history) truth {
	return func(h history) truth {
		for _, read := range h.acknowledged("read", "add-and-get") {
			least := read.argument()
			greatest := least
			for _, op := range h {
				if op == read || op.key != read.key || !op.mayTakeEffect() || read.precedes(op) {
					continue
				}
				greatest += op.argument()
				if op.precedes(read) {
					least += op.argument()
				}
			}
			if mustBeRegular(h, read) && (number(read.value) < least || number(read.value) > greatest) {
				return violation
			}
		}
		return correct
	}
}

var bank = object{
	returns:     []string{"read"},
	conditional: []string{"transfer"},
	apply: func(c contents, op *operation) (contents, answer) {
		balances := slices.Clone(c[op.key])
		if balances == nil {
			balances = []int64{100, 100, 100, 100, 100}
		}
		if op.f == "read" {
			return c, result(histories.Ints(balances...))
		}
		from, to, amount := op.arguments()[0], op.arguments()[1], op.arguments()[2]
		if balances[from] < amount {
			return c, answer{outcome: refused}
		}
		balances[from] -= amount
		balances[to] += amount
		return c.with(op.key, balances...), done
	},
}

func bankRequest(s *store) *operation {
	if s.random.IntN(3) == 0 {
		return &operation{f: "read"}
	}
	from := s.random.Int64N(2)
	to := (from + 1 + s.random.Int64N(4)) % 5
	return &operation{f: "transfer", input: histories.Ints(from, to, pick[int64](s.random, 30, 50, 70, 100))}
}

const items = 10

// space is a collection of the workload ranges. Its contents have a value for each item, or 0.
var space = object{
	returns: []string{"range"},
	isSame: func(got, want histories.Value) bool {
		return slices.EqualFunc(steps(got), steps(want), func(a, b histories.Micro) bool {
			return a.Key == b.Key && a.Value.Equal(b.Value)
		})
	},
	apply: func(c contents, op *operation) (contents, answer) {
		values := make([]int64, items)
		copy(values, c[op.key])
		switch op.f {
		case "put":
			values[op.arguments()[0]] = op.arguments()[1]
		case "delete":
			values[op.argument()] = 0
		case "delete-range":
			clear(values[op.arguments()[0]:op.arguments()[1]])
		default:
			return c, result(entries(values, op.arguments()[0], op.arguments()[1]))
		}
		if slices.Max(values) == 0 {
			values = nil
		}
		return c.with(op.key, values...), done
	},
}

// entries returns the existing items from one number up to another, which is excluded.
func entries(values []int64, from, to int64) histories.Value {
	var found []histories.Micro
	for item := from; item < to; item++ {
		if values[item] != 0 {
			found = append(found, histories.Micro{F: "r", Key: strconv.FormatInt(item, 10), Value: histories.Int(values[item])})
		}
	}
	return histories.Micros(found...)
}

func steps(v histories.Value) []histories.Micro {
	all, _ := v.Micros()
	return all
}

func spaceRequest(s *store) *operation {
	item := s.random.Int64N(3)
	switch f := pick(s.random, "put", "put", "put", "delete", "delete-range", "range", "range"); f {
	case "put":
		return &operation{f: f, input: histories.Ints(item, s.newValue())}
	case "delete":
		return &operation{f: f, input: histories.Int(item)}
	default:
		return &operation{f: f, input: histories.Ints(item/2, item+1)}
	}
}

func spaces(random *rand.Rand) system {
	s := newStore(space, random, "space-", spaceRequest)
	s.final = func(key string) *operation { return &operation{f: "range", key: key, input: histories.Ints(0, items)} }
	return s
}
