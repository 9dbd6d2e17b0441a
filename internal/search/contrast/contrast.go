// Package contrast finds the events that separate the tests which have failed in one way from those which have passed.
//
// An event is one of the timeline, or a line of a log. [Tests] remembers only which kinds of events each test has had,
// and [Shared] ranks those of one failed run by the Ochiai coefficient, as spectrum-based fault localization ranks
// statements. The result is a correlation, so it never changes a verdict.
package contrast

import (
	"cmp"
	"math"
	"math/big"
	"math/bits"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/timeline"
)

// Event is an event of the timeline, or a line that its node has logged. The kind of a line is its template.
type Event struct {
	timeline.Event
	Line string
}

// Tests are tests with the same result. The zero value has none. It is not safe for concurrent use.
type Tests struct {
	count int
	with  map[string]*big.Int // for each kind of event, a bit for each test
}

// These bound the memory of a long search. A test that would exceed them is left out.
const (
	maxTests = 1000
	maxKinds = 50_000
)

// Add adds a test with some kinds of events. Those of a failed test must have preceded its violation.
func (t *Tests) Add(kinds []string) {
	if t.IsFull() {
		return
	}
	if t.with == nil {
		t.with = make(map[string]*big.Int)
	}
	for _, kind := range kinds {
		tests := t.having(kind)
		t.with[kind] = tests.SetBit(tests, t.count, 1)
	}
	t.count++
}

// Len returns the number of tests.
func (t *Tests) Len() int { return t.count }

// IsFull reports whether further tests are left out.
func (t *Tests) IsFull() bool { return t.count >= maxTests || len(t.with) >= maxKinds }

func (t *Tests) having(kind string) *big.Int {
	if tests := t.with[kind]; tests != nil {
		return tests
	}
	return new(big.Int)
}

// share counts the tests that have both of two kinds, which may be the same.
func (t *Tests) share(a, b string) evidence.Share {
	share := evidence.Share{Of: t.count}
	for _, word := range new(big.Int).And(t.having(a), t.having(b)).Bits() {
		share.With += bits.OnesCount(uint(word))
	}
	return share
}

// What an event needs to be shown.
const (
	minFailed, minPassed = 4, 8 // tests
	minFailedShare       = 0.8  // a poll or a log can miss an event
	maxPassedShare       = 0.6
	maxChance            = 0.01 // that the counts are so uneven by accident
	maxShown             = 3
	// Two events are one if they are this close in the failed run, and if this share of the tests with either has both.
	together   = 250 * time.Millisecond
	minOverlap = 0.8
)

// candidate is an event of the failed run, with the counts of its kind.
type candidate struct {
	Event
	failed, passed evidence.Share
}

// Shared returns the events of a failed run that tell most, the best one first. It returns none if there are too few
// tests. events have preceded the violation, and are in their order. node has gone wrong, and may be empty.
func Shared(events []Event, node string, failed, passed *Tests) []evidence.SharedEvent {
	if failed.count < minFailed || passed.count < minPassed {
		return nil
	}
	var candidates []candidate
	for _, e := range lastOfEachKind(events, node) {
		c := candidate{e, failed.share(e.Kind, e.Kind), passed.share(e.Kind, e.Kind)}
		if c.failed.Fraction() >= minFailedShare && c.passed.Fraction() <= maxPassedShare && c.chance() <= maxChance {
			candidates = append(candidates, c)
		}
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(b.score(), a.score()) })
	var shared []evidence.SharedEvent
	for len(candidates) > 0 {
		best := candidates[0]
		isSame := func(c candidate) bool { return best.isSameAs(c, failed, passed) }
		shared = append(shared, merge(lists.Filter(candidates, isSame)))
		candidates = slices.DeleteFunc(candidates, isSame)
	}
	// A procedure logs many lines, which must leave room for the event that says in plain words what it is.
	if named := slices.IndexFunc(shared, func(e evidence.SharedEvent) bool { return e.Kind != "" }); named >= maxShown {
		shared[maxShown-1] = shared[named]
	}
	return shared[:min(len(shared), maxShown)]
}

// lastOfEachKind returns the last event of each kind on a node, or else on any, the latest first.
func lastOfEachKind(events []Event, node string) (last []Event) {
	positions := make(map[string]int)
	for _, e := range slices.Backward(events) {
		switch at, has := positions[e.Kind]; {
		case !has:
			positions[e.Kind] = len(last)
			last = append(last, e)
		case e.Node == node && last[at].Node != node:
			last[at] = e
		}
	}
	return last
}

// score returns the Ochiai coefficient. Both sets of tests weigh the same in it, however many a search has of each.
func (c candidate) score() float64 {
	return c.failed.Fraction() / math.Sqrt(c.failed.Fraction()+c.passed.Fraction())
}

// chance returns the one-sided p-value of Fisher's exact test.
func (c candidate) chance() (p float64) {
	all, with := c.failed.Of+c.passed.Of, c.failed.With+c.passed.With
	for k := c.failed.With; k <= min(with, c.failed.Of); k++ {
		p += math.Exp(logChoose(c.failed.Of, k) + logChoose(c.passed.Of, with-k) - logChoose(all, with))
	}
	return p
}

func logChoose(n, k int) float64 { return logFactorial(n) - logFactorial(k) - logFactorial(n-k) }

func logFactorial(n int) float64 {
	value, _ := math.Lgamma(float64(n + 1)) // the sign is positive
	return value
}

// isSameAs reports whether two candidates tell of the same thing, as the lines of one procedure do.
func (c candidate) isSameAs(other candidate, failed, passed *Tests) bool {
	if c.Line == "" && other.Line == "" && c.Node == other.Node && c.At == other.At {
		return true // a general and a special kind
	}
	both := failed.share(c.Kind, other.Kind).With + passed.share(c.Kind, other.Kind).With
	either := c.failed.With + c.passed.With + other.failed.With + other.passed.With - both
	return (c.At-other.At).Abs() <= together && float64(both) >= minOverlap*float64(either)
}

// merge returns the best event of the timeline among some candidates, with the best line. Either may be missing.
func merge(same []candidate) evidence.SharedEvent {
	c := same[max(0, slices.IndexFunc(same, func(c candidate) bool { return c.Line == "" }))]
	e := evidence.SharedEvent{Node: c.Node, At: c.At, Does: c.Does, Did: c.Did, Failed: c.failed, Passed: c.passed}
	if c.Line == "" {
		e.Kind = c.Kind
	}
	if at := slices.IndexFunc(same, func(c candidate) bool { return c.Line != "" }); at >= 0 {
		e.Line = same[at].Line
		e.LoggedBy = same[at].Node
	}
	return e
}
