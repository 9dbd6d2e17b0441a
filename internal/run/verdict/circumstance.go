package verdict

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/known"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/causes"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/timeline"
)

// blaming returns the failure with the node that its cause names. The node that has missed a write may be right, and
// so may the one that acknowledged it, so a loss has no node without a cause.
func (f failure) blaming(c causes.Cause, result *checkers.Result, t *timeline.Timeline) failure {
	violations := evidence.Violations([]checkers.Result{*result})
	isLoss := len(violations) > 0 && (f.kind == string(checkers.LostWrite) || evidence.IsLoss(violations[0]))
	switch {
	case isLoss:
		if w, found := t.DecisiveWrite(violations[0]); found && c.Node == w.Missed.Node && c.Node != w.Leader &&
			len(w.ReturnedLater()) > 0 {
			f.name = "Missing write" // the other nodes have it
		}
		f.nodes, f.place = nil, ""
		if subject, _ := evidence.Subject(violations[0]); words.IsPlain(subject.Key) {
			f.place = " of key " + subject.Key
		}
		if f.isOfElection(c) {
			f.place = ""
			return f
		}
		return f.on(c.Node, f.from, f.to)
	case c.Node == "":
		return f
	case f.kind == divergedState, slices.Contains(f.nodes, c.Node) && len(violations) > 0:
		return f.on(c.Node, f.from, f.to)
	case len(violations) > 0 && len(f.nodes) > 0: // their answers only show what another node has done
		f = f.on(c.Node, min(f.from, c.At), f.to)
		f.place = " because of " + c.Node
	}
	return f
}

// isOfElection reports whether a write was lost because a node was elected without it. The mistake may be its own, or
// that of a voter, so the title says no more than that.
func (f failure) isOfElection(c causes.Cause) bool {
	return f.kind == string(checkers.LostWrite) && c.Mechanism == evidence.OutdatedLeader && c.Checker == "" &&
		c.Node != "" && c.Origin == nil
}

const afterPowerFailure = " after a power failure"

// circumstance names what bears most on a failure: the last change of its node's state, or else a fault of that node.
// A fault elsewhere counts only for a quorum that does not serve, because it has decided which nodes those are.
func circumstance(r *judged, f failure, c causes.Cause) string {
	if o := c.Origin; o != nil && o.Kind.IsSnapshot() {
		return f.after(o)
	}
	if stop := failedStart(r, f); stop != "" {
		return stop
	}
	switch {
	case c.Mechanism == evidence.ClockLease && c.Checker == "":
		return " after its clock was changed"
	case c.Origin != nil:
		return f.after(c.Origin)
	case f.isOfElection(c):
		return " after " + c.Node + " was elected without it"
	case f.to <= 0 || r.timeline.LastProbe(f.from) > 0:
		return ""
	case c.Node != "" && c.Checker == "" && c.Mechanism != "" && f.from <= c.At && c.At < f.to:
		f.to = c.At // the node went wrong before the answer that shows it
	}
	return f.underFault(r, c.Mechanism == "")
}

// after names the last change of a node's state.
func (f failure) after(o *timeline.Origin) string {
	it, its := "it", "its"
	if !slices.Equal(f.nodes, []string{o.Node}) {
		it, its = o.Node, o.Node+"'s"
	}
	switch {
	case o.Damage != nil:
		return " after " + it + " " + o.Damage.Did()
	case o.Kind != timeline.Restart:
		return " after " + it + " " + o.Did()
	case o.Fault.LosesPower:
		return afterPowerFailure
	case o.Snapshot != nil:
		return " after " + its + " restart from a snapshot"
	}
	return " after " + its + " restart"
}

// underFault names a fault that has left the state of the nodes as it was, such as a partition. One that only slows
// a node down counts only if the mechanism is unknown.
func (f failure) underFault(r *judged, isUnexplained bool) string {
	const recently = 5 * time.Second
	var recent, elsewhere string
	for _, fault := range slices.Backward(r.timeline.Faults) {
		end := fault.End(histories.Forever)
		if !fault.HasEffect || fault.TookEffect > f.to || end < f.from-recently {
			continue
		}
		state := stateUnder(r, &fault)
		switch it, its := f.targetOf(r, &fault); {
		case it != "" && state == "down": // the cause says whether the restart matters
		case it != "" && state == "partitioned" && fault.IsActive(f.to):
			return " while " + it + " was " + state
		case it != "" && state != "":
			recent = cmp.Or(recent, " after "+it+" was "+state)
		case it != "" && fault.IsActive(f.to) && isUnexplained:
			recent = cmp.Or(recent, " under "+its+" "+fault.Name+" fault")
		case it != "" || f.kind != noService || end < f.from:
		case state == "partitioned":
			elsewhere = cmp.Or(elsewhere, " during a partition")
		case state != "" && len(fault.Nodes) == 1:
			elsewhere = cmp.Or(elsewhere, " while "+fault.Nodes[0]+" was "+state)
		}
	}
	return cmp.Or(recent, elsewhere)
}

// failedStart names the fault after which the node of a crash did not serve again; "" if there is none, or if it was
// an ordinary restart.
func failedStart(r *judged, f failure) string {
	if f.kind != known.Crash || len(f.nodes) != 1 || f.to <= 0 {
		return ""
	}
	if when := outsideCluster(r, f.nodes[0], f.to); when != "" {
		return when
	}
	switch stop := r.timeline.StoppedBy(f.nodes[0], f.to); {
	case stop == nil:
		return ""
	case stop.LosesPower:
		return afterPowerFailure
	case stop.Tears():
		return " after it had a torn write"
	case stop.Damages() || r.Faults.Of(stop.Kind).Process != histories.ProcessEnded:
		return " after its " + stop.Name + " fault"
	case !stop.IsHealing(f.to):
		return " while it was being stopped"
	}
	return ""
}

// outsideCluster says that a node was leaving or joining the cluster at a time; "" if it was an ordinary member.
func outsideCluster(r *judged, node string, at time.Duration) string {
	for _, fault := range slices.Backward(r.timeline.Faults) {
		effect := r.Faults[fault.Kind] // nothing is assumed of an unknown fault
		isActive := fault.Inject <= at && at <= fault.End(histories.Forever) && (fault.HasEffect || fault.Trouble == "")
		switch {
		case !effect.Rejoins || !isActive || !slices.Contains(fault.Nodes, node):
		case fault.IsHealing(at) || effect.Process != histories.ProcessEnded:
			return " while it joined the cluster"
		default:
			return " after its removal"
		}
	}
	return ""
}

// targetOf returns the words by which a title refers to the node of a failure that a fault acts on; "" for none.
func (f failure) targetOf(r *judged, fault *timeline.Fault) (it, its string) {
	targets := lists.Filter(f.nodes, func(node string) bool {
		if len(fault.Cut) > 0 {
			return r.timeline.LeavesMinority(fault.Cut, node, min(f.to, fault.End(f.to)))
		}
		return slices.Contains(fault.Nodes, node)
	})
	switch {
	case len(targets) != 1:
		return "", ""
	case len(f.nodes) == 1:
		return "it", "its"
	}
	return targets[0], targets[0] + "'s"
}

// stateUnder returns what a fault makes of its nodes; "" if no word says it.
func stateUnder(r *judged, fault *timeline.Fault) string {
	switch process := r.Faults.Of(fault.Kind).Process; {
	case len(fault.Cut) > 0 || fault.Kind == "partition":
		return "partitioned"
	case process == histories.ProcessPaused:
		return "paused"
	case process == histories.ProcessEnded:
		return "down"
	}
	return ""
}
