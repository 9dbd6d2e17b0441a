package evidence

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"math"

	"github.com/capsize-raft/capsize/internal/base/words"
	"gonum.org/v1/gonum/stat/combin"
)

// SharedEvent is an event of a failed run that has preceded the violation in most tests of a search which failed in
// that way, and that few of its valid tests have. It has a Kind, a Line or both.
type SharedEvent struct {
	Node string        `json:"node" mask:"-"`
	At   time.Duration `json:"at"`
	// Kind is that of a timeline's event, such as "a transfer began".
	Kind string `json:"kind,omitempty" mask:"-"`
	// Does and Did complete a sentence about Node, if the event has a Kind.
	Does string `json:"does,omitempty" mask:"-"`
	Did  string `json:"did,omitempty" mask:"-"`
	// Line is what LoggedBy has logged at the event, without its timestamp.
	Line     string `json:"line,omitempty"`
	LoggedBy string `json:"loggedBy,omitempty" mask:"-"`

	Failed Share `json:"failed"`
	Passed Share `json:"passed"`
	// OnAffected says that a failed test counts only if it has the event on the node at which its violation was seen, and
	// another test only if it has the event on Node.
	OnAffected bool `json:"onAffected,omitempty"`
}

// Share is the number of tests with an event, among all that were compared.
type Share struct {
	With int `json:"with"`
	Of   int `json:"of"`
}

// Fraction returns the share as a number from 0 to 1.
func (s Share) Fraction() float64 { return float64(s.With) / float64(max(s.Of, 1)) }

// IsDecisive reports whether the event separates the tests so well that a title or a cause may rest on it.
func (e SharedEvent) IsDecisive() bool {
	const minFailed = 8 // fewer are mostly repetitions of one test, which share all its events
	return e.Failed.With >= minFailed && e.Failed.Fraction() >= 0.9 && e.Passed.Fraction() <= 0.5
}

// Counts says how many tests have the event.
func (e SharedEvent) Counts() string {
	return fmt.Sprintf("%d of %d failed tests, %d of %d others", e.Failed.With, e.Failed.Of, e.Passed.With, e.Passed.Of)
}

// String returns the event with its counts, on one line.
func (e SharedEvent) String() string {
	if e.Kind == "" {
		return e.What() + ` like "` + words.SafeLine(e.Line, 80) + `": ` + e.Counts()
	}
	return words.SafeLine(e.What(), 80) + ": " + e.Counts()
}

// What says what was counted, without the text of a line.
func (e SharedEvent) What() string {
	if e.OnAffected {
		return "the affected node " + cmp.Or(e.Did, "logged a line")
	}
	return cmp.Or(e.Kind, "a line")
}

// DecisiveEvent returns the first of some events that is decisive and has a Kind, unless a line before it separates
// the tests far better, or another one nearly as well.
func DecisiveEvent(events []SharedEvent) (event SharedEvent, found bool) {
	const margin = 0.2
	for i, e := range events {
		if e.Kind != "" && e.IsDecisive() && e.Passed.Fraction() <= events[0].Passed.Fraction()+margin {
			return e, !slices.ContainsFunc(events[i+1:], e.isRivalledBy)
		}
	}
	return SharedEvent{}, false
}

// isRivalledBy reports whether chance may have ranked a frequent event above another one. Rare events with the same
// counts are mostly steps of one procedure, so either describes the situation.
func (e SharedEvent) isRivalledBy(other SharedEvent) bool {
	const rare, margin = 0.25, 0.1
	return e.Passed.Fraction() > rare && other.Kind != "" && other.IsDecisive() &&
		other.Passed.Fraction() <= e.Passed.Fraction()+margin
}

// Fisher returns the one-sided p-value of Fisher's exact test. That is the probability that the first group of tests
// would have at least its share by accident, if the groups did not differ.
func Fisher(first, second Share) (p float64) {
	all, with := first.Of+second.Of, first.With+second.With
	// Each term is the probability that exactly k of the tests with the event fall into the first group.
	for k := first.With; k <= min(with, first.Of); k++ {
		p += math.Exp(logChoose(first.Of, k) + logChoose(second.Of, with-k) - logChoose(all, with))
	}
	return p
}

// logChoose returns the natural logarithm of the binomial coefficient "n choose k".
func logChoose(n, k int) float64 {
	if k < 0 || k > n { // There is no such choice, and the library would panic.
		return math.Inf(-1)
	}
	return combin.LogGeneralizedBinomial(float64(n), float64(k))
}
