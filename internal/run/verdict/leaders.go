package verdict

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// addAnsweringLeaders completes the leaders of each violation. They come from polls of the status, but a new leader
// often answers its first operation before the next poll.
func addAnsweringLeaders(results []checkers.Result, history []histories.Event) {
	violations := checkers.Conflicts(results...)
	if len(violations) == 0 {
		return
	}
	claims := withLooseClaims(checkers.MeasurementsOf(results...).Leaders, history)
	const explained = 20 // violations; each takes a few passes over the history
	for _, v := range violations[:min(len(violations), explained)] {
		if v.Situation == nil {
			continue
		}
		for _, op := range v.Core {
			for _, claim := range unpolledTerms(op, v.Situation.To, claims, history) {
				leader := fmt.Sprintf("%s in term %d (%s)", claim.Node, claim.Term, claim.Source)
				if !slices.Contains(v.Situation.Leaders, leader) {
					v.Situation.Leaders = append(v.Situation.Leaders, leader)
				}
			}
		}
	}
}

// withLooseClaims adds the leaders from loose statuses, whose role and term may be from different times. The checker
// leaves them out because they cannot prove a violation, but a reader needs them. Only the first claim of a term is
// added, because a deposed leader can report its old role with the term of its successor.
func withLooseClaims(known []checkers.Leadership, history []histories.Event) []checkers.Leadership {
	claims := slices.Clone(known)
	hasLeader := make(map[uint64]bool) // by term
	for _, claim := range known {
		hasLeader[claim.Term] = true
	}
	for i := range history {
		e := &history[i]
		if e.Status == nil || e.Status.Role != "leader" || e.Status.Term == 0 || hasLeader[e.Status.Term] {
			continue
		}
		hasLeader[e.Status.Term] = true
		source := "its status at " + checkers.Clock(e.Time)
		claims = append(claims, checkers.Leadership{Term: e.Status.Term, Node: e.Node, Source: source})
	}
	return claims
}

// pollDelay is how long the polls may take to notice that a node has become the leader.
const pollDelay = 2 * time.Second

// unpolledTerms returns the terms in which the node of an operation may have answered it as the leader, although no
// poll until the end of the proof has shown that.
func unpolledTerms(
	op histories.Operation, end time.Duration, claims []checkers.Leadership, history []histories.Event,
) (terms []checkers.Leadership) {
	if op.Type != histories.OK && !op.Refused || op.Group != "" {
		return nil
	}
	least, most := uint64(0), uint64(math.MaxUint64)
	unchanged := false // the polls went on, and show the node as it was before the operation
	wasLeader := false // by its last poll before the answer, so it is listed already
	for i := range history {
		e := &history[i]
		if e.Status == nil || e.Node != op.Node {
			continue
		}
		if e.Time <= op.Return {
			least = max(least, e.Status.Term)
			unchanged = e.Status.Up
			wasLeader = e.Status.Role == "leader"
			continue
		}
		unchanged = unchanged && e.Time > op.Return+pollDelay
		if e.Status.Term > 0 && (e.Status.Role == "leader" || e.Time > op.Return+pollDelay || e.Status.Term > least) {
			most = e.Status.Term
			break
		}
	}
	if unchanged || wasLeader {
		return nil
	}
	polled := polledTerms(op.Node, end, history)
	for _, claim := range claims {
		if claim.Node == op.Node && claim.Group == "" && least <= claim.Term && claim.Term <= most && !polled[claim.Term] {
			terms = append(terms, claim)
		}
	}
	const ambiguous = 3 // without polls, the log does not say in which of its terms the node answered
	if len(terms) >= ambiguous {
		return nil
	}
	return terms
}

// polledTerms returns the terms in which a poll until a time has shown a node as the leader.
func polledTerms(node string, end time.Duration, history []histories.Event) map[uint64]bool {
	polled := make(map[uint64]bool)
	for i := range history {
		if e := &history[i]; e.Time <= end && e.Node == node && e.Status != nil && e.Status.Role == "leader" {
			polled[e.Status.Term] = true
		}
	}
	return polled
}
