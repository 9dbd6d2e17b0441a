package main

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// tracer derives the events of the protocol from what the library reports. The library's own trace (tla.go)
// has neither the content of entries nor what is durable, and delays each received message by 1 ms.
type tracer struct {
	file *traceFile
	id   uint64
	// hashes are those of the log from the entry at base on: each covers the whole log up to its entry.
	base     uint64
	hashes   []uint64
	lastTerm uint64 // of the last entry

	bootstrap bool // the next Ready has the first entries of a new cluster
	role      raft.StateType
	state     state // as of the last Ready
	durable   state
	// candidates are the last entries that candidates reported, by candidate and term.
	candidates map[[2]uint64]position
	votes      []uint64 // members that voted for this node in term votesIn
	votesIn    uint64
	matches    map[uint64]uint64 // the leader's match indexes
}

// state is the library's HardState.
type state struct{ term, vote, commit uint64 }

// boot traces the content of the disk. hash is that of the log up to the snapshot.
func (t *tracer) boot(found recovered, hash uint64) {
	t.base, t.hashes, t.lastTerm = snapshotIndex(found.snapshot), []uint64{hash}, snapshotTerm(found.snapshot)
	for _, e := range found.entries {
		t.extend(e)
	}
	t.state = valuesOf(found.state)
	t.durable = t.state
	t.candidates, t.matches = make(map[[2]uint64]position), make(map[uint64]uint64)
	t.file.add(event{
		Ev: "boot", Term: t.state.term, Vote: member(t.state.vote), Commit: t.state.commit, Applied: t.base,
		Last: t.last(), LastTerm: t.lastTerm, Hash: digits(t.hash(t.last())), SnapIndex: t.base,
		SnapTerm: snapshotTerm(found.snapshot), Conf: confOf(membersOf(found.snapshot)),
	})
}

func (t *tracer) last() uint64 { return t.base + uint64(len(t.hashes)) - 1 }

// end returns the position of the last entry as of the last Ready.
func (t *tracer) end() position { return position{t.lastTerm, t.last()} }

func (t *tracer) hash(index uint64) uint64 { return t.hashes[index-t.base] }

func (t *tracer) extend(e entry) {
	before := indexOf(e) - t.base
	sum := fnv.New64a()
	head := binary.LittleEndian.AppendUint64(nil, t.hashes[before-1])
	_, _ = sum.Write(binary.LittleEndian.AppendUint64(head, entryTerm(e))) // a hash never returns an error
	_, _ = sum.Write(e.Data)
	t.hashes, t.lastTerm = append(t.hashes[:before], sum.Sum64()), entryTerm(e)
}

func member(id uint64) string {
	if id == 0 {
		return ""
	}
	return "#" + strconv.FormatUint(id, 10)
}

func members(ids []uint64) []string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = member(id)
	}
	return names
}

func digits(hash uint64) string { return fmt.Sprintf("%016x", hash) }

func confOf(s *raftpb.ConfState) *conf {
	if s == nil {
		return &conf{Voters: []string{}}
	}
	return &conf{
		Voters: members(s.Voters), Outgoing: members(s.VotersOutgoing), Learners: members(s.Learners),
		Next: members(s.LearnersNext), AutoLeave: leavesAutomatically(s),
	}
}

// received remembers what later events need of a message.
func (t *tracer) received(m message) {
	switch from, term := senderOf(m), messageTerm(m); messageType(m) {
	case raftpb.MsgVote:
		// A candidate that loses its term in a crash can ask again with another log, and a vote may answer either request.
		key := [2]uint64{from, term}
		last, known := lastOf(m), t.candidates[key]
		if cmp.Or(cmp.Compare(last.Term, known.Term), cmp.Compare(last.Index, known.Index)) > 0 {
			t.candidates[key] = last
		}
		const kept = 16 // terms
		for candidate := range t.candidates {
			if candidate[1]+kept < term {
				delete(t.candidates, candidate)
			}
		}
	case raftpb.MsgVoteResp:
		if isRejection(m) || term < t.votesIn {
			return
		}
		if term > t.votesIn {
			t.votes, t.votesIn = nil, term
		}
		t.votes = append(t.votes, from)
	}
}

// changed traces what happened in memory since the last Ready: at most one change of the role or the term, and only
// after that the changes of log and commit index. conf is the active configuration.
func (t *tracer) changed(ready raft.Ready, now raft.BasicStatus, conf *conf, raw library) {
	before, role := t.state, t.role
	t.state, t.role = valuesOf(now.HardState), now.RaftState
	leads := t.role == raft.StateLeader
	continues := leads && role == raft.StateLeader && t.state.term == before.term
	if role == raft.StateLeader && !continues {
		t.file.add(event{Ev: "stepDown", Term: before.term})
	}
	if t.state.term > before.term && t.state.vote == t.id {
		t.file.add(event{Ev: "campaign", Term: t.state.term})
	}
	if !raft.IsEmptySnap(ready.Snapshot) {
		t.installed(ready.Snapshot)
	}
	for _, e := range ready.Entries {
		if leads && !continues && entryTerm(e) == t.state.term { // the leader's first own entry
			t.elected(conf)
			continues = true
		}
		t.appended(e, conf)
	}
	if leads {
		t.progress(raw)
	}
	if t.state.commit > max(before.commit, snapshotIndex(ready.Snapshot)) {
		role := "follower"
		switch {
		case t.bootstrap:
			role = "bootstrap"
		case leads:
			role = "leader"
		}
		t.file.add(event{Ev: "commit", Index: t.state.commit, Role: role, Term: t.state.term})
	}
	t.bootstrap = false
	t.file.flush() // before the entries are on the disk, or a killed node has entries that no line contains
}

func (t *tracer) elected(conf *conf) {
	voters := []uint64{t.id}
	if t.votesIn == t.state.term {
		voters = append(voters, t.votes...)
	}
	slices.Sort(voters)
	t.file.add(event{
		Ev: "leader", Term: t.state.term, Last: t.last(), LastTerm: t.lastTerm, Hash: digits(t.hash(t.last())), Conf: conf,
		Voters: members(slices.Compact(voters)),
	})
	clear(t.matches)
}

func (t *tracer) appended(e entry, conf *conf) {
	index := indexOf(e)
	if index <= t.last() {
		t.file.add(event{Ev: "truncate", From: index})
	}
	t.extend(e)
	t.file.add(event{Ev: "append", Index: index, Term: entryTerm(e), Hash: digits(t.hash(index))})
	if isMembership(e) {
		t.file.add(event{Ev: "confAppend", Index: index, Old: conf})
	}
}

// progress traces the match indexes that changed.
func (t *tracer) progress(raw library) {
	raw.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if t.matches[id] != p.Match {
			t.matches[id] = p.Match
			t.file.add(event{Ev: "progress", Term: t.state.term, Peer: member(id), Match: p.Match, Next: p.Next})
		}
	})
}

func (t *tracer) installed(s snapshot) {
	t.base, t.hashes, t.lastTerm = snapshotIndex(s), []uint64{hashIn(s)}, snapshotTerm(s)
	t.file.add(event{
		Ev: "snapInstall", Index: t.base, Term: t.lastTerm, Hash: digits(t.hash(t.base)), Conf: confOf(membersOf(s)),
	})
}

// persisted traces that a state and the log up to an entry are durable.
func (t *tracer) persisted(durable state, last position) {
	before := t.durable
	t.durable = durable
	if t.durable.term != before.term {
		t.file.add(event{Ev: "term", Term: t.durable.term})
	}
	vote := member(t.durable.vote)
	t.file.add(event{
		Ev: "persist", UpTo: last.Index, UpToTerm: last.Term, Term: t.durable.term, Vote: vote, Commit: t.durable.commit,
	})
	if vote == "" || t.durable.term == before.term && t.durable.vote == before.vote {
		return
	}
	t.file.add(event{Ev: "votePersist", Term: t.durable.term, Candidate: vote})
	if t.durable.vote == t.id {
		t.file.add(event{Ev: "voteSend", Term: t.durable.term, To: vote, Granted: true, CandLast: &last})
	}
}

func (t *tracer) sending(messages []message) {
	for _, m := range messages {
		to, term := receiverOf(m), messageTerm(m)
		switch kind := messageType(m); {
		case kind == raftpb.MsgVoteResp:
			last := t.candidates[[2]uint64{to, term}]
			t.file.add(event{Ev: "voteSend", Term: term, To: member(to), Granted: !isRejection(m), CandLast: &last})
		case kind == raftpb.MsgAppResp && !isRejection(m) && lastOf(m).Index > 0:
			t.file.add(event{Ev: "ackSend", To: member(to), Term: term, Index: lastOf(m).Index})
		}
	}
	t.file.flush()
}

// applied traces an applied entry. conf is the configuration that the entry made active, if any.
func (t *tracer) applied(e entry, conf *conf) {
	index := indexOf(e)
	t.file.add(event{Ev: "apply", Index: index, Term: entryTerm(e), Hash: digits(t.hash(index))})
	if conf != nil {
		t.file.add(event{Ev: "confApply", Index: index, Conf: conf.after(index), Logged: conf.correctedBy(e)})
	}
}

// correctedBy returns the configuration with the votes that the change in an entry has requested, or nil if it has
// those already. The checks of quorums depend on the members that the library returns, so these need a check too.
func (c conf) correctedBy(e entry) *conf {
	change, _, err := changeOf(e)
	if err != nil { // The node has not applied such an entry.
		return nil
	}
	isCorrect := true
	for _, s := range stepsOf(change) {
		name := member(s.id)
		isName := func(other string) bool { return other == name }
		if slices.Contains(c.Voters, name) == (s.kind == raftpb.ConfChangeAddNode) {
			continue
		}
		isCorrect = false
		c.Voters = slices.DeleteFunc(slices.Clone(c.Voters), isName)
		c.Learners = slices.DeleteFunc(slices.Clone(c.Learners), isName)
		if s.kind == raftpb.ConfChangeAddNode {
			c.Voters = append(c.Voters, name)
		} else if s.kind == raftpb.ConfChangeAddLearnerNode {
			c.Learners = append(c.Learners, name)
		}
	}
	if isCorrect {
		return nil
	}
	return &c
}

// after returns the configuration that the log has after an entry. The first entries add one voter each. Bootstrap
// activates all of them at once, whereas a member that joins later applies them one by one.
func (c conf) after(index uint64) *conf {
	c.Voters = c.Voters[:min(index, uint64(len(c.Voters)))]
	return &c
}

// compacted traces a durable snapshot that replaced the log up to its entry.
func (t *tracer) compacted(s snapshot) {
	index := snapshotIndex(s)
	t.file.add(event{
		Ev: "snapTake", Index: index, Term: snapshotTerm(s), Hash: digits(t.hash(index)), Conf: confOf(membersOf(s)),
	})
	t.file.add(event{Ev: "compact", Index: index})
	t.base, t.hashes = index, slices.Clone(t.hashes[index-t.base:])
}
