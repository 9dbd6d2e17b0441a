package checkers

import (
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// AvailabilityEvidence has the outages and recovery times.
type AvailabilityEvidence struct {
	Bound time.Duration `json:"bound"`
	// Share is the share of the clients' time without an outage.
	Share float64 `json:"share"`
	// WriteShare is that share if only writes count, because some systems answer reads without a leader. In a workload
	// without writes it equals Share.
	WriteShare float64 `json:"writeShare,omitempty"`
	// Nodes has that share for the operations on each node.
	Nodes      map[string]float64 `json:"nodes"`
	Outages    []Outage           `json:"outages,omitempty"`
	Recoveries []Recovery         `json:"recoveries,omitempty"`
}

// Outage is a time in which clients sent operations and none succeeded.
type Outage struct {
	From time.Duration `json:"from"`
	To   time.Duration `json:"to"`
	// Faults has the faults that were active during the outage.
	Faults []string `json:"faults,omitempty"`
}

// Recovery is the time after a fault until a write succeeded that was sent after it. Reads count only in a workload
// without writes, because some systems answer them without a leader.
type Recovery struct {
	// ID identifies the fault.
	ID    int    `json:"id"`
	Fault string `json:"fault"`
	// Leader is true if the fault stopped or isolated a leader that no other active fault had taken.
	Leader bool          `json:"leader,omitempty"`
	Landed time.Duration `json:"landed"`
	// AfterHit is measured from when the fault took effect. It is negative if no write succeeded.
	AfterHit time.Duration `json:"afterHit"`
	// Healed is when the fault was healed, or 0 if it was not.
	Healed time.Duration `json:"healed,omitempty"`
	// AfterAll is measured from when the fault was healed. It is negative if no write succeeded.
	AfterAll time.Duration `json:"afterHeal,omitempty"`
	// Drawn is the entry of --nemesis for which the fault was chosen. It is empty for a written step.
	Drawn string `json:"drawn,omitempty"`
}

// Title returns the name of the fault for people.
func (r Recovery) Title() string { return histories.StepTitle(r.Fault, r.Drawn) }

// ErrorsEvidence has the errors by kind.
type ErrorsEvidence struct {
	// Kinds begins with the unexpected errors, and is then ordered by count.
	Kinds []ErrorKind `json:"kinds,omitempty"`
	// More counts the kinds that are not listed.
	More int `json:"more,omitempty"`
}

// ErrorKind is a group of errors that differ only in names and numbers.
type ErrorKind struct {
	// Text is the first error of the kind.
	Text       string        `json:"text"`
	Count      int           `json:"count"`
	Unexpected bool          `json:"unexpected,omitempty"`
	First      time.Duration `json:"first"`
	Last       time.Duration `json:"last"`
	// Outcomes counts the outcomes "fail" and "info".
	Outcomes map[string]int `json:"outcomes"`
	// Example is the operation that got the first error.
	Example histories.Operation `json:"example"`
}

// ServingEvidence has the times in which a quorum did not serve.
type ServingEvidence struct {
	Bound time.Duration `json:"bound"`
	// Judged is the total time of quorums that lasted longer than Bound.
	Judged time.Duration `json:"judged"`
	// Longest is the longest time of one quorum.
	Longest time.Duration `json:"longest"`
	// Slowest is the longest time until a quorum served.
	Slowest time.Duration `json:"slowest"`
	Silent  []Silence     `json:"silent,omitempty"`
}

// Silence is a time in which a quorum answered no operation.
type Silence struct {
	Quorum []string `json:"quorum"`
	// Since is when the quorum was there, and no other fault had an effect.
	Since time.Duration `json:"since"`
	// From is when clients sent the first operation without success.
	From time.Duration `json:"from"`
	// To is when the last of them failed.
	To     time.Duration `json:"to"`
	Failed int           `json:"failed"`
	// Updates is true if only the updates failed.
	Updates   bool       `json:"updates,omitempty"`
	Situation *Situation `json:"situation"`
	// Operations are the first that were sent after the bound.
	Operations []histories.Operation `json:"operations"`
	// Leaderless is set if the quorum has exceeded a limit on its elections instead of the bound.
	Leaderless *Leaderless `json:"leaderless,omitempty"`
}

// Leaderless says which limit a quorum without a leader has exceeded.
type Leaderless struct {
	// Terms counts the terms in which every member was seen, and none as the leader. It has reached TermLimit. Both are 0
	// if the quorum began no term.
	Terms     int `json:"terms,omitempty"`
	TermLimit int `json:"termLimit,omitempty"`
	// Limit is the time within which the quorum had to begin a term. It is 0 if the quorum did.
	Limit time.Duration `json:"limit,omitempty"`
}

// Describe returns what the quorum has failed to do, and the limit that applied. bound is that of the evidence.
func (s Silence) Describe(bound time.Duration) (failure, limit string) {
	switch l := s.Leaderless; {
	case l != nil && l.Terms > 0:
		return fmt.Sprintf("%d terms passed without a leader", l.Terms), fmt.Sprintf("%d terms", l.TermLimit)
	case l != nil:
		return "neither a leader nor a new term was seen", l.Limit.String()
	case s.Updates:
		return "no update succeeded", bound.String()
	}
	return "no operation succeeded", bound.String()
}

// JudgeServing returns the result that the evidence gives for a cluster with a number of nodes.
func JudgeServing(e *ServingEvidence, nodes int) Result {
	result := Result{Verdict: Valid, Evidence: e}
	switch {
	case len(e.Silent) > 0:
		s := slices.MaxFunc(e.Silent, func(a, b Silence) int { return int(a.To - a.From - b.To + b.From) })
		failure, limit := s.Describe(e.Bound)
		result.Verdict = Invalid
		result.Summary = fmt.Sprintf("%s of %d nodes were running and connected, but %s for %s (%s to %s); "+
			"the limit is %s", lists.And(s.Quorum), nodes, failure, Seconds(s.To-s.From), Clock(s.From), Clock(s.To), limit)
	case e.Slowest > e.Bound:
		// The requests may have waited at a node while the quorum could have served new ones.
		result.Verdict = Unknown
		result.Summary = fmt.Sprintf("a connected quorum served nothing for %s, but no request failed that was sent after "+
			"the limit, %s; a shorter --op-timeout lets the clients send more of them", SecondsAtMost(e.Slowest), e.Bound)
	case e.Judged > 0:
		result.Summary = fmt.Sprintf("every connected quorum served within %s; the limit is %s", SecondsAtMost(e.Slowest),
			e.Bound)
	case e.Longest > e.Bound:
		return Skipped(NeedMoreClients, "the clients did not ask every node of a connected quorum", e)
	default:
		return Skipped(NeedLongerFaults, fmt.Sprintf("while faults were active, no connected quorum stayed undisturbed "+
			"for longer than the limit, %s (at most %s)", e.Bound,
			SecondsAtMost(e.Longest)), e)
	}
	return result
}
