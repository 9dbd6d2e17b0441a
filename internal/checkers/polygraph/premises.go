package polygraph

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Kind is a kind of premise.
type Kind uint8

const (
	internal Kind = iota
	// InProcess: Other precedes Txn in their process.
	InProcess
	// InRealTime: Other returned before Txn was called.
	InRealTime
	// Known: Other precedes Txn according to History.Known, because of the key of Read.
	Known
	// ReadsFrom: one of Writers precedes Txn, which read its value.
	ReadsFrom
	// NotBetween: Other wrote another value than Txn read, so it follows Txn, or one of Writers lies between them.
	NotBetween
	// NoOverlap: Txn and Other wrote the same key, so one committed before the other started.
	NoOverlap
)

// Premise is something that every legal order satisfies. Transactions are positions in History.Txns.
type Premise struct {
	Kind       Kind
	Txn, Other int32 // Other is negative for ReadsFrom
	Read       Access
	Writers    []int32 // of the value that was read, without those that the Order of the options excludes
}

// cite adds the hops of a path to a proof. Consecutive facts of a process or of real time become one premise.
func (p *problem) cite(path []hop, to *proof) {
	p.steps += 4 * int64(len(path))
	previous := internal
	for _, h := range path {
		first, second := h.from/p.width, h.to/p.width
		switch {
		case h.edge != nil:
			to.needs = append(to.needs, h.edge)
		case h.premise == internal:
			continue
		case h.premise == previous && h.premise <= InRealTime:
			to.facts[len(to.facts)-1].Txn = second
		case h.premise == ReadsFrom:
			to.facts = append(to.facts, Premise{ReadsFrom, second, none, p.Txns[second].Reads[h.detail], []int32{first}})
		case h.premise == NotBetween:
			to.facts = append(to.facts, Premise{NotBetween, first, second, p.Txns[first].Reads[h.detail], nil})
		default:
			to.facts = append(to.facts, Premise{h.premise, second, first, Access{Key: h.detail}, nil})
		}
		previous = h.premise
	}
}

// premises returns the facts on which a refutation rests, each once.
func (pr *proof) premises() (all []Premise) {
	for open := []*proof{pr}; len(open) > 0; {
		pr = open[len(open)-1]
		open = open[:len(open)-1]
		if pr.visited {
			continue
		}
		pr.visited = true
		all = append(all, pr.facts...)
		open = append(open, pr.lemmas...)
		for _, e := range pr.needs {
			if e.level == 0 { // the others were assumed, or their reasons are among the lemmas
				open = append(open, e.reason)
			}
		}
	}
	compare := func(a, b Premise) int {
		return cmp.Or(cmp.Compare(a.Txn, b.Txn), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Read.Key, b.Read.Key),
			cmp.Compare(a.Read.Value, b.Read.Value), cmp.Compare(a.Other, b.Other))
	}
	slices.SortFunc(all, compare)
	return slices.CompactFunc(all, func(a, b Premise) bool { return compare(a, b) == 0 && a.Read == b.Read })
}

// Txns returns the transactions of the premises in ascending order.
func (r Result) Txns() (txns []int32) {
	for _, p := range r.Premises {
		txns = append(append(txns, p.Txn, p.Other), p.Writers...)
	}
	slices.Sort(txns)
	return slices.DeleteFunc(slices.Compact(txns), func(t int32) bool { return t < 0 })
}

// Words are the caller's terms for an explanation.
type Words struct {
	Txn   func(t int32) string              // a noun phrase, such as "T4"
	Read  func(t int32, read Access) string // a clause, such as "T4 read x = 1"
	Known func(p Pair) string               // a clause that says why First precedes Second
}

const (
	maxExplained = 12 // premises
	maxNamed     = 4  // writers of a premise
)

// Explain returns a clause for each premise, up to a limit.
func (r Result) Explain(words Words) (clauses []string) {
	for _, p := range r.Premises[:min(len(r.Premises), maxExplained)] {
		clauses = append(clauses, p.explain(words))
	}
	if more := len(r.Premises) - maxExplained; more > 0 {
		clauses = append(clauses, fmt.Sprintf("and %d more such conditions", more))
	}
	return clauses
}

func (p Premise) explain(words Words) string {
	names := lists.Map(p.Writers[:min(len(p.Writers), maxNamed)], words.Txn)
	if more := len(p.Writers) - maxNamed; more > 0 {
		names = append(names, fmt.Sprintf("one of %d others", more))
	}
	txn := words.Txn(p.Txn)
	writers := strings.Join(names, " or ")
	switch {
	case p.Kind == InProcess:
		return fmt.Sprintf("%s precedes %s in their process", words.Txn(p.Other), txn)
	case p.Kind == InRealTime:
		return fmt.Sprintf("%s returned before %s was called", words.Txn(p.Other), txn)
	case p.Kind == Known:
		return words.Known(Pair{p.Other, p.Txn, p.Read.Key})
	case p.Kind == NoOverlap:
		return fmt.Sprintf("%s and %s wrote the same key, so one committed before the other started", words.Txn(p.Other), txn)
	case p.Kind == ReadsFrom && writers == "":
		return words.Read(p.Txn, p.Read) + ", which no earlier write can explain"
	case p.Kind == ReadsFrom:
		return fmt.Sprintf("%s, so it follows %s", words.Read(p.Txn, p.Read), writers)
	case writers == "":
		return fmt.Sprintf("%s, so it precedes %s, which changed that key", words.Read(p.Txn, p.Read), words.Txn(p.Other))
	}
	return fmt.Sprintf("%s, the value of %s, so %s, which wrote another value, is not between them",
		words.Read(p.Txn, p.Read), writers, words.Txn(p.Other))
}
