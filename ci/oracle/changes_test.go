package oracle

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// shape is the form of a result. An adapter makes an operation indeterminate if its result has another form.
type shape int

const (
	noResult shape = iota
	oneNumber
	numbers
	someSteps
)

// The fields of an answer, as docs/checkers.md names them. The result of an operation is named after that operation.
const (
	fieldType            = "type"
	fieldIgnoredValue    = "value of a change"
	fieldRefusedValue    = "value of a refusal"
	fieldRevision        = "revision"
	fieldRefusedRevision = "revision of a refusal"
	fieldStepRevision    = "revision of an entry"
	fieldNode            = "node"
	fieldError           = "error"
	fieldAttempts        = "attempts"
	fieldEarlier         = "earlier"
	fieldUnmatched       = "unmatched"
	fieldCut             = "cut"
)

// change is another answer for the operation at a position, which differs from the true one in one field.
type change struct {
	position int
	field    string
	answer   answer
}

// changer makes the changes of one history. It takes wrong values from other operations, because these are the hardest
// to tell from the right ones.
type changer struct {
	workload  *workload
	random    *rand.Rand
	numbers   []int64
	revisions []int64
	steps     []histories.Micro
}

func newChanger(w *workload, h history, random *rand.Rand) *changer {
	c := &changer{workload: w, random: random, numbers: []int64{0, 999}, revisions: []int64{0, 1, 9990}}
	for _, op := range h {
		c.revisions = append(c.revisions, op.revision)
		c.collect(op.input)
		c.collect(op.value)
		c.steps = append(c.steps, steps(op.value)...)
	}
	c.numbers = slices.Compact(slices.Sorted(slices.Values(c.numbers)))
	c.revisions = slices.Compact(slices.Sorted(slices.Values(c.revisions)))
	return c
}

func (c *changer) collect(v histories.Value) {
	c.numbers = append(c.numbers, number(v))
	c.numbers = append(c.numbers, elements(v)...)
	for _, step := range steps(v) {
		c.collect(step.Value)
	}
}

// sampleOfChanges returns up to a number of changes for each field that the answers of a history have.
func sampleOfChanges(w *workload, h history, random *rand.Rand, perField int) (sample []change) {
	var all []change
	c := newChanger(w, h, random)
	for position, op := range h {
		add := func(field string, edit func(*answer)) {
			changed := *op
			edit(&changed.answer)
			if w.canReport(&changed) {
				all = append(all, change{position, field, changed.answer})
			}
		}
		c.changeType(op, add)
		c.changeValue(op, add)
		c.changeDetails(op, add)
	}
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	taken := make(map[string]int)
	for _, one := range all {
		limit := perField
		if isDetail(one.field) {
			limit = 1
		}
		if taken[one.field]++; taken[one.field] <= limit {
			sample = append(sample, one)
		}
	}
	return sample
}

// isDetail reports whether a field is of so little consequence that one change in each history is enough.
func isDetail(field string) bool {
	return slices.Contains([]string{fieldNode, fieldError, fieldAttempts, fieldEarlier, fieldUnmatched, fieldCut}, field)
}

// addChange adds the change that an edit makes to the true answer.
type addChange func(field string, edit func(*answer))

func (c *changer) changeType(op *operation, add addChange) {
	if op.outcome == ok && c.workload.name == "lock" && op.revision != 0 {
		return // the client has gone on as the holder, which it would not do after any other answer
	}
	for _, other := range []outcome{ok, refused, failed, info} {
		changed := answer{outcome: other}
		if other == ok {
			changed.value = c.someResult(op)
		}
		if other != op.outcome {
			add(fieldType, func(a *answer) { *a = changed })
		}
	}
	if op.f == "cas" && op.outcome != refused { // the swap claims to have found the value that it expected
		found := answer{outcome: refused, value: histories.Int(op.arguments()[0]), hasFound: true}
		add(fieldRefusedValue, func(a *answer) { *a = found })
	}
}

// someResult returns a value that an operation could return if it succeeded.
func (c *changer) someResult(op *operation) histories.Value {
	n := pick(c.random, c.numbers...)
	switch form := c.workload.results[op.f]; {
	case op.f == "txn":
		return op.input
	case op.f == "send":
		sent := steps(op.input)[0]
		sent.Value = histories.Ints(n, number(sent.Value))
		return histories.Micros(sent)
	case form == someSteps:
		return histories.Micros()
	case form == oneNumber && op.f != "read":
		return histories.Int(n)
	}
	return histories.Nil
}

func (c *changer) changeValue(op *operation, add addChange) {
	switch form := c.workload.results[op.f]; {
	case op.outcome == refused:
		for _, v := range c.otherNumbers(op.value) {
			add(fieldRefusedValue, func(a *answer) { a.value, a.hasFound = v, true })
		}
		for _, revision := range c.otherRevisions(op.revision) {
			add(fieldRefusedRevision, func(a *answer) { a.revision = revision })
		}
		return
	case op.outcome != ok:
		return
	case form == noResult:
		add(fieldIgnoredValue, func(a *answer) { a.value = histories.Int(pick(c.random, c.numbers...)) })
	default:
		for _, v := range c.otherValues(op.value, form) {
			add("value of "+op.f, func(a *answer) { a.value = v })
		}
	}
	for _, revision := range c.otherRevisions(op.revision) {
		add(fieldRevision, func(a *answer) { a.revision = revision })
	}
	for i, step := range steps(op.value) {
		for _, step.Revision = range c.otherRevisions(step.Revision) {
			add(fieldStepRevision, func(a *answer) { a.value = histories.Micros(replaced(steps(op.value), i, step)...) })
		}
	}
}

func (c *changer) changeDetails(op *operation, add addChange) {
	other := nodes[(slices.Index(nodes, op.node)+1)%len(nodes)]
	add(fieldNode, func(a *answer) { a.answeredBy = other })
	add(fieldAttempts, func(a *answer) { a.attempts = 3 })
	add(fieldEarlier, func(a *answer) { a.earlier = []histories.Attempt{{Node: other, Kind: histories.AttemptNotLeader}} })
	if op.outcome == failed || op.outcome == info {
		add(fieldError, func(a *answer) { a.errorText = "another error" })
	}
	if op.outcome == info {
		add(fieldUnmatched, func(a *answer) { a.unmatched = 500 })
		add(fieldCut, func(a *answer) { a.isCut = true })
	}
}

func (c *changer) otherRevisions(revision int64) []int64 {
	all := append(slices.Clone(c.revisions), revision+1, max(0, revision-1))
	return slices.DeleteFunc(all, func(other int64) bool { return other == revision })
}

func (c *changer) otherNumbers(v histories.Value) []histories.Value {
	all := []histories.Value{histories.Nil, histories.Int(number(v) + 1), histories.Int(number(v) - 1)}
	for _, n := range c.numbers {
		all = append(all, histories.Int(n))
	}
	return slices.DeleteFunc(all, v.Equal)
}

func (c *changer) otherValues(v histories.Value, form shape) (all []histories.Value) {
	switch form {
	case numbers:
		for _, list := range otherLists(elements(v), c.numbers, func(n int64) []int64 { return []int64{n + 1, n - 1, 999} }) {
			all = append(all, histories.Ints(list...))
		}
	case someSteps:
		for _, list := range otherLists(steps(v), c.steps[:min(3, len(c.steps))], c.otherSteps) {
			all = append(all, histories.Micros(list...))
		}
	default:
		all = c.otherNumbers(v)
	}
	return slices.DeleteFunc(all, v.Equal)
}

// otherSteps returns the steps that differ from one in their function, their key or their value.
func (c *changer) otherSteps(step histories.Micro) (all []histories.Micro) {
	form := oneNumber
	if _, isList := step.Value.Ints(); isList {
		form = numbers
	}
	for _, v := range c.otherValues(step.Value, form) {
		all = append(all, histories.Micro{F: step.F, Key: step.Key, Value: v, Revision: step.Revision})
	}
	for _, other := range append(slices.Clone(c.steps), histories.Micro{F: "other", Key: "other"}) {
		renamed, moved := step, step
		renamed.F = other.F
		moved.Key = other.Key
		for _, changed := range []histories.Micro{renamed, moved} {
			if !slices.ContainsFunc(all, changed.Equal) {
				all = append(all, changed)
			}
		}
	}
	// All of them would crowd out the changes of the list that has the step.
	c.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(len(all), 4)]
}

// otherLists returns the lists in which an element is missing, repeated, added, replaced or in the wrong place.
func otherLists[T any](list, additions []T, replacements func(T) []T) (all [][]T) {
	all = append(all, nil)
	for i, element := range list {
		all = append(all, slices.Delete(slices.Clone(list), i, i+1), slices.Insert(slices.Clone(list), i, element))
		if i > 0 {
			all = append(all, replaced(replaced(list, i, list[i-1]), i-1, element))
		}
		for _, other := range replacements(element) {
			all = append(all, replaced(list, i, other))
		}
	}
	for _, element := range additions {
		all = append(all, append(slices.Clone(list), element))
	}
	return all
}

func replaced[T any](list []T, position int, element T) []T {
	list = slices.Clone(list)
	list[position] = element
	return list
}

func (c change) String() string { return fmt.Sprintf("%s of operation %d", c.field, c.position) }
