package checkers

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Breach is a fault that violates an assumption of Raft: a node has lost persisted data, or reads data that was never
// written. From then on a correct system may violate its guarantees.
type Breach struct {
	Node     string
	At       time.Duration // the earliest time at which the faults can have taken effect
	Faults   string        // their names in a schedule: "amnesia", "disk fsyncgate and power-failure"
	Why      string        // the violated assumption
	Corrupts bool          // the node may read data that was never written: it may cause any violation
	// Detectable: checksums detect the damage, so a system that has them may refuse to work, but must not be wrong.
	Detectable bool
}

// String names the faults and the node.
func (b Breach) String() string { return b.Faults + " on " + b.Node }

func (b Breach) dataLoss() string { return b.String() + " may have removed persisted data" }

// byFaults combines the breaches by the same faults on several nodes.
func byFaults(breaches []Breach) []Breach {
	var joined []Breach
	for _, b := range breaches {
		at := slices.IndexFunc(joined, func(j Breach) bool { return j.Faults == b.Faults && j.Detectable == b.Detectable })
		if at < 0 {
			joined = append(joined, b)
		} else if !slices.Contains(strings.Split(joined[at].Node, ", "), b.Node) {
			joined[at].Node += ", " + b.Node
		}
	}
	return joined
}

// beyond names the breaches that can explain all violations of a result; "" if any violation has no such explanation. A
// breach does not explain earlier violations.
func beyond(run *Run, r *Result) string {
	if r.Verdict != Invalid || len(run.Breaches) == 0 {
		return ""
	}
	violations := violationsIn(run, r)
	var explaining []Breach
	for _, breach := range run.Breaches {
		if run.Checksums && breach.Detectable && isWrongAnswer(r) {
			continue
		}
		follows := func(v violation) bool { return v.follows(breach) }
		if slices.ContainsFunc(violations, follows) {
			explaining = append(explaining, breach)
		}
	}
	for _, v := range violations {
		if !slices.ContainsFunc(explaining, v.follows) {
			return ""
		}
	}
	return lists.Join(byFaults(explaining), " and ", Breach.String)
}

// isWrongAnswer reports whether a result is about what nodes did, as opposed to a crash or a refusal to work.
func isWrongAnswer(r *Result) bool {
	switch r.Evidence.(type) {
	case *LinearizabilityEvidence, *FindingsEvidence, *LeadersEvidence, *InvariantsEvidence, *AgreementEvidence:
		return true
	}
	return r.Checker == new(Votes).Name() || r.Checker == new(AppliedEntries).Name()
}

// violation is the input of the decision whether a breach explains it.
type violation struct {
	at   time.Duration // the latest time at which it can have happened; atTheEnd: unknown
	from cause
	node string // of ofThisNode
}

// cause is the class of breaches that can lead a correct system to a violation.
type cause int

const (
	ofAnyNode  cause = iota // a node that lost votes or entries may lead others to it
	ofThisNode              // only data that the node itself lost
	ofReading               // only a node that reads data that was never written
	ofNothing               // no breach
)

// fatalLogKinds are the kinds of log lines that a process writes as it crashes. A corrupt log excuses such a crash, but
// it does not excuse a data race, which is therefore not listed.
var fatalLogKinds = []string{"panic", "fatal error", "fatal signal", "failed assertion"}

const atTheEnd = time.Duration(math.MaxInt64)

// follows reports whether a breach may have caused a violation.
func (v violation) follows(b Breach) bool {
	possible := v.from == ofAnyNode || v.from == ofThisNode && v.node == b.Node || b.Corrupts
	return possible && v.from != ofNothing && b.At <= v.at
}

// violationsIn returns the violations of a result. Any breach may have caused one without a time, such as a node that
// stops answering.
func violationsIn(run *Run, r *Result) []violation {
	var list []violation
	add := func(at time.Duration, from cause) { list = append(list, violation{at: at, from: from}) }
	switch e := r.Evidence.(type) {
	case *LinearizabilityEvidence:
		for _, v := range e.Violations {
			add(v.At, ofAnyNode)
		}
	case *FindingsEvidence:
		for _, v := range e.Violations {
			add(v.At, ofAnyNode)
		}
	case *LeadersEvidence:
		for _, conflict := range e.Conflicts {
			add(ledBy(run.History, conflict), ofAnyNode)
		}
	case *ServingEvidence:
		for _, silence := range e.Silent {
			add(silence.To, ofAnyNode)
		}
	case *ExitsEvidence:
		for _, end := range e.Ends {
			if end.Excused == "" {
				add(end.Time, ofAnyNode)
			}
		}
	case *LogsEvidence:
		for _, line := range e.Found {
			switch {
			case line.Excused != "":
			case slices.Contains(fatalLogKinds, line.Kind):
				add(atTheEnd, ofAnyNode) // the checker exits has the time
			default:
				add(atTheEnd, ofNothing)
			}
		}
	case *InvariantsEvidence:
		clocks := clocksOf(run)
		for _, v := range e.Report.Violations {
			list = append(list, brokenPromise(run, clocks, v))
		}
	}
	if len(list) == 0 {
		add(atTheEnd, ofAnyNode)
	}
	return list
}

// ledBy returns when the second leader of a conflict was first polled.
func ledBy(events []histories.Event, conflict LeaderConflict) time.Duration {
	leads := make(map[string]bool)
	for i := range events {
		e := &events[i]
		if !conflict.IsClaim(e.Status) || e.Status.Loose {
			continue
		}
		if leads[e.Node] = true; len(leads) > 1 {
			return e.Time
		}
	}
	return atTheEnd // the claim is from a trace or a log
}

// causes are the exceptions: the invariants that a node cannot violate because another node lost data. For all others
// it can.
var causes = map[invariants.Invariant]cause{
	invariants.OneVote:           ofThisNode,
	invariants.TermMonotone:      ofThisNode,
	invariants.Durability:        ofThisNode,
	invariants.VoteQuorum:        ofReading,
	invariants.LeaderAppendOnly:  ofReading,
	invariants.CommitRule:        ofReading,
	invariants.PersistBeforeSend: ofReading,
	invariants.LinearizableReads: ofReading,
}

// clockMargin is the error of a time by a node's clock.
const clockMargin = time.Second

func brokenPromise(run *Run, clocks *ClocksEvidence, v invariants.Violation) violation {
	broken := violation{at: atTheEnd, from: causes[v.Invariant]}
	if len(v.Events) == 0 {
		broken.from = ofAnyNode // the violation is from a status, without events
		return broken
	}
	first := &v.Events[0]
	broken.node = first.Owner
	if first.Time != 0 && !run.Started.IsZero() && len(clocks.Nodes[first.Owner]) > 0 {
		broken.at = clocks.Moment(first.Owner, time.Unix(0, first.Time), run.Started) + clockMargin
	}
	return broken
}
