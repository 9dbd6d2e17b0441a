package oracle

import (
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/histories"
)

// watched is the system of the workload watch. Its last thread watches, and the others change and read items.
type watched struct {
	random    *rand.Rand
	contents  contents
	changes   []histories.Micro
	lastValue int64
	position  int64 // of the watcher
}

func watches(random *rand.Rand) system { return &watched{random: random} }

const watchedKey = "watch-1"

func (w *watched) next(thread int) *operation {
	op := &operation{f: pick(w.random, "put", "put", "put", "delete", "range"), key: watchedKey}
	item := w.random.Int64N(2)
	switch {
	case thread == threads-1:
		op.f = "watch"
		op.input = histories.Int(w.position)
	case op.f == "put":
		w.lastValue++
		op.input = histories.Ints(item, w.lastValue)
	case op.f == "delete":
		op.input = histories.Int(item)
	default:
		op.input = histories.Ints(0, items)
	}
	return op
}

func (w *watched) execute(op *operation) answer {
	if op.f == "watch" {
		return w.watch(op)
	}
	isMissing := op.f == "delete" && (len(w.contents[op.key]) == 0 || w.contents[op.key][op.argument()] == 0)
	var a answer
	w.contents, a = space.apply(w.contents, op)
	if op.f != "range" && !isMissing {
		a.revision = int64(len(w.changes)+1) * 10
		change := changeOf(op)
		change.Revision = a.revision
		w.changes = append(w.changes, change)
	}
	return a
}

func (w *watched) watch(op *operation) answer {
	later := w.changes[op.argument()/10:]
	switch {
	case len(later) == 0:
		return answer{outcome: ok, value: histories.Micros(), revision: op.argument()}
	case !op.isFinal && w.random.IntN(6) == 0: // the next change was compacted
		return answer{outcome: refused, value: histories.Int(later[0].Revision), hasFound: true}
	}
	return answer{outcome: ok, value: histories.Micros(slices.Clone(later)...), revision: later[len(later)-1].Revision}
}

func (w *watched) completed(op *operation) {
	switch {
	case op.f == "watch" && op.outcome == ok:
		w.position = op.revision
	case op.f == "watch" && op.outcome == refused:
		w.position = number(op.value)
	}
}

func (*watched) finalReads() []*operation {
	return []*operation{{f: "watch", key: watchedKey, input: histories.Int(0)}}
}

// changeOf returns what a watch must deliver for a put or a delete, with the revision of its answer.
func changeOf(op *operation) histories.Micro {
	if op.f == "delete" {
		return histories.Micro{F: op.f, Key: strconv.FormatInt(op.argument(), 10), Revision: op.revision}
	}
	item := strconv.FormatInt(op.arguments()[0], 10)
	return histories.Micro{F: op.f, Key: item, Value: histories.Int(op.arguments()[1]), Revision: op.revision}
}

// judgeWatches demands one log of changes that agrees with all answers, and of which each watch has a complete part.
func judgeWatches(h history) truth {
	var log []histories.Micro
	for _, op := range h.acknowledged("put", "delete", "watch") {
		if op.f == "watch" {
			log = append(log, steps(op.value)...)
		} else if op.revision != 0 {
			log = append(log, changeOf(op))
		}
	}
	slices.SortStableFunc(log, func(a, b histories.Micro) int { return int(a.Revision - b.Revision) })
	log = slices.CompactFunc(log, histories.Micro.Equal)
	for i := range log {
		if i > 0 && log[i].Revision == log[i-1].Revision {
			return violation
		}
	}
	for _, watch := range h.acknowledged("watch") {
		part := slices.DeleteFunc(slices.Clone(log), func(change histories.Micro) bool {
			return change.Revision <= watch.argument() || change.Revision > watch.revision
		})
		goesBack := watch.revision != 0 && watch.revision < watch.argument()
		if goesBack || !slices.EqualFunc(part, steps(watch.value), histories.Micro.Equal) {
			return violation
		}
	}
	reachesTheEnd := func(watch *operation) bool { return watch.revision >= log[len(log)-1].Revision }
	if len(log) > 0 && !slices.ContainsFunc(h.acknowledged("watch"), reachesTheEnd) {
		return undecidable
	}
	return correctIf(wasMadeByClients(h, log) && readsOnlyWhatWasPut(h))
}

func readsOnlyWhatWasPut(h history) bool {
	for _, read := range h.acknowledged("range") {
		for _, item := range steps(read.value) {
			if !slices.ContainsFunc(h, func(op *operation) bool {
				isPut := op.f == "put" && op.mayTakeEffect() && !read.precedes(op)
				return isPut && changeOf(op).Key == item.Key && changeOf(op).Value.Equal(item.Value)
			}) {
				return false
			}
		}
	}
	return true
}

// wasMadeByClients reports whether the clients can have made the changes of a log in its order, and each of them before
// a watch delivered it. The state is the number of changes that were made.
func wasMadeByClients(h history, log []histories.Micro) bool {
	h = h.where(func(op *operation) bool { return op.f != "range" && op.mayTakeEffect() })
	before := func(a, b *operation) bool { // docs/checkers.md exempts two changes without revisions
		return inRealTime(a, b) && (a.revision != 0 || b.revision != 0 || b.f == "watch")
	}
	return hasOrder(h, before, 0, func(made int, op *operation) (int, bool) {
		if op.f == "watch" {
			return made, !slices.ContainsFunc(steps(op.value), func(change histories.Micro) bool {
				return !slices.ContainsFunc(log[:made], change.Equal)
			})
		}
		change := changeOf(op)
		if made < len(log) && change.Revision == 0 {
			change.Revision = log[made].Revision
		}
		if made < len(log) && change.Equal(log[made]) {
			return made + 1, true
		}
		return made, op.revision == 0
	})
}
