package timeline

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// readMembers notes which votes do not follow from the faults.
func (t *Timeline) readMembers() {
	t.learners = histories.InitialLearners(t.history)
	t.managedSince = histories.Forever
	for i := range t.history {
		e := &t.history[i]
		if e.Process == histories.Observer && (e.F == evidence.MembersManaged || e.F == evidence.MembersUnasked) {
			t.managedSince = min(t.managedSince, e.Since)
		}
		if e.Process == histories.Observer && e.F == evidence.RequestEvent {
			t.requests = append(t.requests, e)
		}
	}
}

// VotersAt returns the nodes that were voters at a time, and those that may have been.
func (t *Timeline) VotersAt(at time.Duration) (voters, unsure []string) {
	for _, node := range t.Nodes {
		switch votes, isKnown := t.voteAt(node, at); {
		case !isKnown:
			unsure = append(unsure, node)
		case votes:
			voters = append(voters, node)
		}
	}
	return voters, unsure
}

// IsMajorityAt reports whether some nodes may have been more than half of the voters at a time. A vote that is unsure
// counts in their favour.
func (t *Timeline) IsMajorityAt(nodes []string, at time.Duration) bool {
	isAmong := func(node string) bool { return slices.Contains(nodes, node) }
	voters, unsure := t.VotersAt(at)
	voters = append(voters, lists.Filter(unsure, isAmong)...)
	return 2*len(lists.Filter(voters, isAmong)) > len(voters)
}

// KeepsVoters reports whether the voters are known, and the same, for all of a period.
func (t *Timeline) KeepsVoters(from, to time.Duration) bool {
	_, unsureBefore := t.VotersAt(from)
	_, unsureAfter := t.VotersAt(to)
	return len(unsureBefore)+len(unsureAfter)+len(t.MemberChangesIn(from, to)) == 0
}

// voteUnder says whether a node votes while a change of it is active. That varies during the other changes.
var voteUnder = map[string]bool{"remove": false, "remove-running": false, "demote": false, "promote": true}

// voteAt follows the latest change of a node that is not healed.
func (t *Timeline) voteAt(node string, at time.Duration) (votes, isKnown bool) {
	if at >= t.managedSince || slices.Contains(t.learners, node) {
		return false, false
	}
	now := statement.Finding(at)
	if key, asked := t.LastRequest(node, now, evidence.DemotionRequested, evidence.PromotionRequested); asked.Exists() {
		_, changed := t.LastRequest(node, now, evidence.VoteChanged)
		return key == evidence.PromotionRequested, asked.Compare(changed) < 0
	}
	if f := t.latestChange(node, at); f.ChangesMembers() {
		votes, isKnown = voteUnder[f.Kind]
		return votes, isKnown && f.IsActive(at)
	}
	return true, true
}

// latestChange returns the latest change of a member that is not healed at a time. It is empty if there is none.
func (t *Timeline) latestChange(node string, at time.Duration) *Fault {
	for i := range slices.Backward(t.Faults) {
		f := &t.Faults[i]
		isOpen := f.Inject <= at && at < f.End(histories.Forever)
		if isOpen && f.ChangesMembers() && f.Course.Began() && slices.Contains(f.Nodes, node) {
			return f
		}
	}
	return new(Fault)
}

// minAbsence is the least time for which a node must be unhealthy before a system takes its vote. Real systems wait
// for several election timeouts.
const minAbsence = 500 * time.Millisecond

// MayCommitWithout reports whether a system that takes the vote from unhealthy nodes can have needed none of some nodes
// at a time. No such system leaves a single voter.
func (t *Timeline) MayCommitWithout(lacking []string, at time.Duration) bool {
	demotable := t.demotableUntil(at)
	voters := lists.Filter(lacking, func(node string) bool { return !demotable[node] })
	having := len(t.Nodes) - len(lacking)
	return len(voters) < len(lacking) && having > max(len(voters), 1)
}

// demotableUntil returns the nodes that had been unhealthy for long enough, while a leader could change the members.
// Half of the voters suffice for that, because the new configuration commits its own entry.
func (t *Timeline) demotableUntil(until time.Duration) map[string]bool {
	moments := []time.Duration{until}
	for i := range t.faults {
		moments = append(moments, min(t.faults[i].TookEffect-1, until), min(t.faults[i].activeUntil()-1, until))
	}
	slices.Sort(moments)
	demotable := make(map[string]bool)
	for _, at := range slices.Compact(moments) {
		cut := t.CutAt(at)
		for _, leader := range t.Nodes {
			reached := reachedFrom(leader, cut, t.Nodes)
			isMissing := func(node string) bool { return !demotable[node] && !slices.Contains(reached, node) }
			if len(reached) < max(len(lists.Filter(t.Nodes, isMissing)), 2) {
				continue
			}
			for _, node := range t.Nodes {
				demotable[node] = demotable[node] || t.isUnhealthy(node, leader, at) && t.isUnhealthy(node, leader, at-minAbsence)
			}
		}
	}
	return demotable
}

// isUnhealthy reports whether a fault may have kept a node from answering a leader at a time.
func (t *Timeline) isUnhealthy(node, leader string, at time.Duration) bool {
	return slices.ContainsFunc(t.faults, func(f Fault) bool {
		switch {
		case len(f.Cut) > 0:
			return f.IsActive(at) && (slices.Contains(f.Cut, node+">"+leader) || slices.Contains(f.Cut, leader+">"+node))
		case t.Effects.Of(f.Kind).Process == histories.ProcessEnded: // its start may take any time
			return f.TookEffect <= at && slices.Contains(f.Nodes, node)
		}
		return f.IsActive(at) && slices.Contains(f.Nodes, node)
	})
}
