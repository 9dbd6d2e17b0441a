package raft

import (
	"slices"

	"github.com/capsize-raft/capsize/raftnode/raft/membership"
)

// Membership changes: Raft paper 6, dissertation 4. A configuration takes effect when its entry is
// applied, not when the entry is appended, as in etcd-raft. That is safe because no node campaigns
// with a committed change that it has not applied, and a leader appends no change before it has
// applied the previous one.

// validateConfChanges replaces membership changes that are not possible now by empty entries.
func (r *raft) validateConfChanges(entries []Entry) ([]Entry, error) {
	copied := false
	for i := range entries {
		if !entries[i].isConfChange() {
			continue
		}
		change, err := DecodeConfChangeEntry(entries[i])
		if err != nil {
			return nil, err
		}
		reason := r.rejectReason(change.AsV2())
		if reason == "" || r.config.DisableConfChangeValidation {
			r.pendingConfIndex = r.log.lastIndex() + uint64(i) + 1
			continue
		}
		r.logger.Infof("node %d rejected a membership change: %s", r.config.ID, reason)
		if !copied {
			entries, copied = slices.Clone(entries), true
		}
		entries[i] = Entry{}
	}
	return entries, nil
}

// rejectReason returns why a membership change is not possible now, or "".
func (r *raft) rejectReason(change ConfChangeV2) string {
	leaving := len(change.Changes) == 0
	switch {
	case r.pendingConfIndex > r.log.apply.applied:
		return "an earlier change may not be applied yet"
	case r.members.Joint() && !leaving:
		return "the configuration is joint: leave it first"
	case !r.members.Joint() && leaving:
		return "the configuration is not joint"
	}
	return ""
}

// applyConfChange applies the change of a committed entry.
func (r *raft) applyConfChange(change ConfChangeV2) error {
	next, err := change.Next(r.members)
	if err != nil {
		return err
	}
	// A node that one change removes and adds again is a new member, whose log is unknown. Only an
	// outgoing voter stays a member in between.
	for _, single := range change.Changes {
		if single.Type == ConfChangeRemoveNode && !next.Voters[1].Contains(single.NodeID) {
			r.progress = slices.DeleteFunc(r.progress, func(p *progress) bool { return p.id == single.NodeID })
		}
	}
	r.switchToConfig(next)
	return nil
}

// switchToConfig makes a configuration take effect.
func (r *raft) switchToConfig(members membership.Config) {
	r.members = members
	ids := members.Members()
	progress := make(tracker, len(ids))
	for i, id := range ids {
		if progress[i] = r.progress.of(id); progress[i] != nil {
			continue
		}
		progress[i] = r.newProgress(id, max(r.log.lastIndex(), 1))
		// A new member counts as active until the next check of the quorum: the leader has not sent
		// it anything yet.
		progress[i].active = true
	}
	r.progress = progress
	if r.role != Leader {
		return
	}
	if !members.Voters.Contains(r.config.ID) {
		if r.config.StepDownOnRemoval {
			r.becomeFollower(r.term, None)
		}
		return
	}
	if r.commitByQuorum() { // the new quorum may be smaller
		r.afterCommit()
	} else {
		for _, p := range r.progress {
			if p.id != r.config.ID {
				r.sendAppend(p, false) // new members need not wait for a heartbeat
			}
		}
	}
	r.answerConfirmed()
	if r.transferee != None && !members.Voters.Contains(r.transferee) {
		r.transferee = None
	}
}
