package followup

// This file finds the events that separate the tests which have failed in one way from those which have passed.
//
// An event is one of the timeline, or a line of a log. [contrastTests] remembers only which kinds of events each test
// has had, and [sharedEvents] ranks those of one failed run by the Ochiai coefficient, as spectrum-based fault
// localization ranks statements. The result is a correlation, so it never changes a verdict.

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// contrastEvent is an event of the timeline, or a line that its node has logged. The kind of a line is its template.
type contrastEvent struct {
	timeline.Event
	Line string
}

// These thresholds decide whether an event separates the failed tests from the passed ones. Their exact values are a
// matter of judgement: looser ones show more coincidences, and stricter ones leave more failures unexplained.
const (
	// A comparison needs at least minFailed failed tests and minPassed passed ones.
	minFailed, minPassed = 4, 8
	// maxPValue is the highest probability that the counts are so uneven by accident.
	maxPValue = 0.01

	// minFailedShare is the share of the failed tests that must have the event. It is below 1, because a poll or a log
	// can miss an event.
	minFailedShare = 0.8
	// minWeightedShare is the same bound for [contrastTests.weightedShare]. It is lower, because a miss in a small family
	// weighs more there.
	minWeightedShare = 0.7
	// maxPassedShare is the share of the passed tests that may have the event too.
	maxPassedShare = 0.6

	// An event that misses the three bounds above still separates partly if minPartialShare of the failed tests have it,
	// and if that share is minPartialRatio times its share of the passed ones.
	minPartialShare, minPartialRatio = 0.5, 5
)

// Two events count as one if they are within maxDistance in the failed run, and if minOverlap of the tests with either
// have both. Looser bounds would hide one cause behind another, and stricter ones would let the lines of one procedure
// take all places.
const (
	maxDistance = 250 * time.Millisecond
	minOverlap  = 0.8
)

// These bounds keep weak events from distracting the reader from the best one.
const (
	// maxShown is the largest number of events that are shown.
	maxShown = 3
	// maxExcess is how far an event's share of the passed tests may exceed the share of the best event.
	maxExcess = 0.3
)

// sharedEvents returns the events of a failed test that best separate the failed tests from the passed ones, with the
// best event first. It returns none if there are too few tests.
func sharedEvents(test contrastTest, failed, passed *contrastTests) []evidence.SharedEvent {
	if failed.count < minFailed || passed.count < minPassed {
		return nil
	}
	var candidates []candidate
	for _, e := range lastOfEachKind(test.Events, test.Affected) {
		candidates = append(candidates, candidatesOf(e, test.Affected, failed, passed)...)
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(b.score(), a.score()) })
	// An event that nearly all failed tests have precedes one that only most of them have, whatever their scores are.
	candidates = append(lists.Filter(candidates, candidate.separates),
		lists.Filter(candidates, candidate.separatesPartly)...)
	return chooseShown(mergeSame(candidates, failed, passed))
}

// mergeSame returns one event for each set of candidates that tell of the same thing, in the order of the candidates.
// It overwrites the slice of candidates.
func mergeSame(candidates []candidate, failed, passed *contrastTests) (shared []evidence.SharedEvent) {
	for len(candidates) > 0 {
		best := candidates[0]
		isSame := func(c candidate) bool { return best.isSameAs(c, failed, passed) }
		shared = append(shared, merge(lists.Filter(candidates, isSame)))
		candidates = slices.DeleteFunc(candidates, isSame)
	}
	return shared
}

// chooseShown returns at most maxShown of the events, which are sorted with the best one first.
func chooseShown(ranked []evidence.SharedEvent) []evidence.SharedEvent {
	// An event that is much more common in the passed tests than the best event is dropped.
	shown := lists.Filter(ranked, func(e evidence.SharedEvent) bool {
		return e.Passed.Fraction() <= ranked[0].Passed.Fraction()+maxExcess
	})
	// Log lines could take all places, although an event of the timeline is easier to understand. In that case the best
	// event of the timeline gets the last place. [merge] leaves the kind empty for a mere log line.
	isOfTimeline := func(e evidence.SharedEvent) bool { return e.Kind != "" }
	if first := slices.IndexFunc(shown, isOfTimeline); first >= maxShown {
		shown[maxShown-1] = shown[first]
	}
	return shown[:min(len(shown), maxShown)]
}

// lastOfEachKind returns one event of each kind: the last one on the given node, or the last one on any node if that
// node has none. The kinds that occurred last come first.
func lastOfEachKind(events []contrastEvent, node string) (last []contrastEvent) {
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

// candidate is an event of the failed run, with the counts of its kind.
type candidate struct {
	contrastEvent
	failed, passed evidence.Share
	// weighted is the share of the failed tests with the event, if each family weighs the square root of its size.
	weighted float64
	// familyAverage is that share if all families weigh the same.
	familyAverage float64
	// isOnAffected is true if the counts include only the events of one node in each test.
	isOnAffected bool
}

// candidatesOf returns the ways to count an event: on any node, and on the affected one. For example, some node
// restarts in most tests, but it matters if that was always the affected node. A passed test has no affected node, so
// the node with the same name stands in for it.
func candidatesOf(e contrastEvent, affected string, failed, passed *contrastTests) []candidate {
	equally := func(float64) float64 { return 1 }
	// The arguments of count are the node whose events count in the failed tests, and that in the passed ones.
	count := func(inFailed, inPassed string) candidate {
		f := feature{e.Kind, inFailed}
		return candidate{
			contrastEvent: e,
			failed:        failed.share(f),
			passed:        passed.share(feature{e.Kind, inPassed}),
			weighted:      failed.weightedShare(f, math.Sqrt),
			familyAverage: failed.weightedShare(f, equally),
			isOnAffected:  inFailed == affectedNode,
		}
	}
	candidates := []candidate{count(anyNode, anyNode)}
	if affected != "" && e.Node == affected {
		candidates = append(candidates, count(affectedNode, affected))
	}
	return candidates
}

// separates reports whether nearly all failed tests have the event, and significantly fewer of the passed ones.
func (c candidate) separates() bool {
	isInFailed := c.failed.Fraction() >= minFailedShare && c.weighted >= minWeightedShare
	return isInFailed && c.passed.Fraction() <= maxPassedShare && c.pValue() <= maxPValue
}

// separatesPartly reports whether an event is rare, and most of the failed tests have it, but not nearly all. A system
// can reach a situation unobserved, as a leader does that hands over without being asked.
func (c candidate) separatesPartly() bool {
	share := min(c.failed.Fraction(), c.familyAverage)
	isFarRarerInPassed := share >= minPartialRatio*c.passed.Fraction()
	return !c.separates() && share >= minPartialShare && isFarRarerInPassed && c.pValue() <= maxPValue
}

// score returns the Ochiai coefficient. Both sets of tests weigh the same in it, however many a search has of each.
func (c candidate) score() float64 {
	return c.weighted / math.Sqrt(c.weighted+c.passed.Fraction())
}

// pValue returns the probability that the event is so much more frequent in the failed tests by accident.
func (c candidate) pValue() float64 { return evidence.Fisher(c.failed, c.passed) }

// isSameAs reports whether two candidates tell of the same thing, as the lines of one procedure do.
func (c candidate) isSameAs(other candidate, failed, passed *contrastTests) bool {
	if c.Line == "" && other.Line == "" && c.Node == other.Node && c.At == other.At {
		// These are a general and a special kind of the same event.
		return true
	}
	// count returns the number of tests with both kinds. Given one kind twice, it counts the tests with that kind.
	count := func(a, b string) int { return failed.withBoth(a, b) + passed.withBoth(a, b) }
	both := count(c.Kind, other.Kind)
	either := count(c.Kind, c.Kind) + count(other.Kind, other.Kind) - both
	return (c.At-other.At).Abs() <= maxDistance && float64(both) >= minOverlap*float64(either)
}

// merge combines candidates that describe the same thing, and are sorted with the best one first. The result has the
// best event of the timeline and the best log line among them, of which one may be missing. same must not be empty.
func merge(same []candidate) evidence.SharedEvent {
	// If all candidates are log lines, the best line supplies the counts.
	c := same[max(0, slices.IndexFunc(same, func(c candidate) bool { return c.Line == "" }))]
	e := evidence.SharedEvent{
		Node:       c.Node,
		At:         c.At,
		Does:       c.Does,
		Did:        c.Did,
		Failed:     c.failed,
		Passed:     c.passed,
		OnAffected: c.isOnAffected,
	}
	if c.Line == "" {
		e.Kind = c.Kind
	}
	if at := slices.IndexFunc(same, func(c candidate) bool { return c.Line != "" }); at >= 0 {
		e.Line = same[at].Line
		e.LoggedBy = same[at].Node
	}
	return e
}
