package hooks

import "reflect"

type capsizeBugs struct {
	earlyRead, earlyLeader, newVoter capsizeCause
	isAsync                          bool
	// With AsyncStorageWrites, an earlier process may have applied all of its entries without storing its commit index.
	mayHaveApplied uint64
}

func (r *raft) capsizeLoads(c *Config) {
	if c.AsyncStorageWrites {
		r.capsizeBugs.mayHaveApplied = r.raftLog.lastIndex()
	}
}

// capsizeAnswersRead is called when a leader answers a read with its commit index, without asking anybody.
func (r *raft) capsizeAnswersRead() {
	isAlone := len(r.trk.Voters[0]) == 1 && len(r.trk.Voters[1]) == 0
	if isAlone && r.raftLog.committed < r.capsizeBugs.mayHaveApplied {
		r.capsizeBugs.earlyRead.strikes("etcd-raft-105")
	}
}

// capsizeWinsElection is called before a candidate becomes the leader. Its own vote arrives when its term is durable,
// but the other votes can be a quorum earlier. They are counted again here, so that a wrong count is not excused.
func (r *raft) capsizeWinsElection() {
	if !r.capsizeBugs.isAsync || r.trk.Votes[r.id] {
		return
	}
	for _, voters := range r.trk.Voters {
		granted := 0
		for id := range voters {
			if r.trk.Votes[id] {
				granted++
			}
		}
		if len(voters) > 0 && 2*granted <= len(voters) {
			return
		}
	}
	r.capsizeBugs.earlyLeader.strikes("etcd-raft-unstored-term")
}

// capsizeIgnores is called when a server ignores a message of a lower term. If that is the request of a voter which was
// added in entries that the server lacks, nothing ever tells the candidate the higher term.
func (r *raft) capsizeIgnores(m interface{}) {
	const msgVote = 5
	if r.lead != None || capsizeNumber(m, "Type") != msgVote || capsizeNumber(m, "Term") >= r.Term {
		return
	}
	for _, voters := range r.trk.Voters {
		if _, isKnown := voters[capsizeNumber(m, "From")]; isKnown {
			return
		}
	}
	own := r.raftLog.lastEntryID()
	index, term := capsizeNumber(m, "Index"), capsizeNumber(m, "LogTerm")
	if term > own.term || term == own.term && index > own.index {
		r.capsizeBugs.newVoter.lasts("etcd-raft-new-voter")
	}
}

// capsizeNumber returns a field of a message. Messages and their fields are values in v3.6, but pointers in v3.7.
func capsizeNumber(m interface{}, name string) uint64 {
	field := reflect.Indirect(reflect.Indirect(reflect.ValueOf(m)).FieldByName(name))
	switch field.Kind() {
	case reflect.Int32:
		return uint64(field.Int())
	case reflect.Uint64:
		return field.Uint()
	}
	return 0
}
