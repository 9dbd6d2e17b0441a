package hooks

import (
	"io"
	"sync/atomic"
	"time"
)

// The conditions do not call the library's functions for quorums and members, because a new bug in one of those would
// then look like an open one. ci/regress/README.md describes each bug.

// capsizeBugs is what the conditions remember of a server.
type capsizeBugs struct {
	damage, transfer, stream, leader, newVoter, removal capsizeCause

	storingTerm   atomic.Uint64 // that a goroutine is storing, or 0
	heartbeatTerm atomic.Uint64 // the highest one for which a heartbeat has made the server a follower
	transferTerm  atomic.Uint64 // of the transfer whose goroutine is running, or 0
	keepsLeader   atomic.Bool   // a request has named the leader, and has left the server a candidate
	gaplessFrom   atomic.Value  // [2]uint64: an index from which the log reaches a snapshot, and the index of that
	forgotten     atomic.Value  // [2]uint64: the index and the term of a snapshot that an older one has followed

	// Only the main goroutine uses the rest.
	electedTerm        uint64
	rejectedAtSnapshot uint64
	// The index and the term of the first entry of a failed append, and of the last entry that it was to replace.
	unstored, replaced [2]uint64
}

func capsizeVotes(c Configuration, id ServerID) bool {
	for _, s := range c.Servers {
		if s.ID == id {
			return s.Suffrage == Voter
		}
	}
	return false
}

// capsizeSetsTerm is called before a term is stored, which is legal if it is at least seen. Heartbeats are handled
// outside of the main loop, so another goroutine may be storing a higher term, or may have stored one meanwhile.
func (r *Raft) capsizeSetsTerm(seen, term uint64) {
	b := &r.capsizeBugs
	if seen <= term && (b.storingTerm.Load() > term || r.getCurrentTerm() > term) {
		b.damage.strikes("hashicorp-raft-term")
	}
	b.storingTerm.Store(term)
}

// capsizeHasStoredTerm is called before a stored term becomes the current one. A higher one may have overtaken it.
func (r *Raft) capsizeHasStoredTerm(before, term uint64) {
	if before <= term && term < r.getCurrentTerm() {
		r.capsizeBugs.damage.strikes("hashicorp-raft-term")
	}
}

func (r *Raft) capsizeStepsDown(a *AppendEntriesRequest) {
	isHeartbeat := a.PrevLogEntry == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0
	if isHeartbeat && r.getState() == Follower && a.Term > r.capsizeBugs.heartbeatTerm.Load() {
		r.capsizeBugs.heartbeatTerm.Store(a.Term)
	}
}

func (r *Raft) capsizeWins(term uint64) {
	r.capsizeBugs.electedTerm = term
	r.capsizeLeadsIn(r.getCurrentTerm())
}

// capsizeLeadsIn is called when the main loop acts as the leader of a term, which a heartbeat may just have set.
func (r *Raft) capsizeLeadsIn(term uint64) {
	b := &r.capsizeBugs
	if b.electedTerm < term && term <= b.heartbeatTerm.Load() {
		b.damage.strikes("hashicorp-raft-695")
	}
}

// capsizeQueue counts the requests of a pipeline. Its answers are no longer read after a rejection, so the sender
// blocks for ever when the channels are full. If the rejection has deposed the leader, that harms only its shutdown,
// which waits for the sender.
type capsizeQueue struct {
	cause      capsizeCause
	unread     atomic.Int64
	isRejected atomic.Bool
	deposed    atomic.Value // the *Raft that has met a later term in an answer
}

func (n *netPipeline) capsizeQueues() {
	n.capsizeQueue.unread.Add(1)
	n.capsizeCheckQueue()
}

func (r *Raft) capsizeDecodes(p AppendPipeline, ready AppendFuture) {
	n, isOfNetwork := p.(*netPipeline)
	if !isOfNetwork {
		return
	}
	n.capsizeQueue.unread.Add(-1)
	if ready.Response().Term > ready.Request().Term {
		n.capsizeQueue.deposed.Store(r)
	} else if !ready.Response().Success {
		n.capsizeQueue.isRejected.Store(true)
	}
	n.capsizeCheckQueue()
}

func (n *netPipeline) capsizeCheckQueue() {
	q := &n.capsizeQueue
	room := cap(n.inprogressCh) + 1 + cap(n.doneCh) // the goroutine between the channels holds one request
	if q.unread.Load() <= int64(room) {
		return
	}
	if q.isRejected.Load() {
		q.cause.strikes("hashicorp-raft-612")
	}
	if r, isDeposed := q.deposed.Load().(*Raft); isDeposed {
		go func() {
			<-r.shutdownCh
			q.cause.strikes("hashicorp-raft-612")
		}()
	}
}

func (r *Raft) capsizeBeginsTransfer() { r.capsizeBugs.transferTerm.Store(r.getCurrentTerm()) }
func (r *Raft) capsizeEndsTransfer()   { r.capsizeBugs.transferTerm.Store(0) }

// capsizeMayRefuseForTransfer is called before a leader refuses a request if a transfer is in progress, which may be
// one of an earlier term.
func (r *Raft) capsizeMayRefuseForTransfer() {
	b := &r.capsizeBugs
	if began := b.transferTerm.Load(); began != 0 && began < r.getCurrentTerm() && r.getLeadershipTransferInProgress() {
		b.transfer.lasts("hashicorp-raft-696")
	}
}

// capsizeKeepsConflict is called before a snapshot is installed. If the log has another entry at its index, the server
// still takes the end of that log for its last entry afterwards.
func (r *Raft) capsizeKeepsConflict(req *InstallSnapshotRequest) {
	var own Log
	last, _ := r.getLastLog()
	if last >= req.LastLogIndex && r.logs.GetLog(req.LastLogIndex, &own) == nil && own.Term != req.LastLogTerm {
		r.capsizeBugs.damage.strikes("hashicorp-raft-697")
	}
}

// capsizeGoesBack is called before a snapshot is installed, which replaces a later state, a later configuration, and
// all later entries of a monotonic log.
func (r *Raft) capsizeGoesBack(req *InstallSnapshotRequest) {
	last, _ := r.getLastLog()
	logs, can := r.logs.(interface{ IsMonotonic() bool })
	losesEntries := can && logs.IsMonotonic() && last > req.LastLogIndex
	if r.getLastApplied() > req.LastLogIndex || r.configurations.latestIndex > req.LastLogIndex || losesEntries {
		r.capsizeBugs.damage.strikes("hashicorp-raft-late-snapshot")
	}
}

// capsizeCompletes is called before a server takes its own snapshot for its latest one. It may have installed a newer
// one meanwhile, whose entries it forgets unless its log has later ones.
func (r *Raft) capsizeCompletes(index uint64) {
	if newest, term := r.capsizeSnapshot(); index < newest {
		r.capsizeBugs.forgotten.Store([2]uint64{newest, term})
	}
}

// capsizeSupports is called before a server votes for a log that ends at an index, or leads with it. A forgotten
// snapshot does harm only then, because otherwise the leader sends it again.
func (r *Raft) capsizeSupports(index, term uint64) {
	forgotten, has := r.capsizeBugs.forgotten.Load().([2]uint64)
	if has && (index < forgotten[0] || term < forgotten[1]) && r.getLastIndex() < forgotten[0] {
		r.capsizeBugs.damage.strikes("hashicorp-raft-late-snapshot")
	}
}

// capsizeSnapshot returns the newest snapshot of the server, even if it has forgotten that.
func (r *Raft) capsizeSnapshot() (index, term uint64) {
	index, term = r.getLastSnapshot()
	if forgotten, _ := r.capsizeBugs.forgotten.Load().([2]uint64); forgotten[0] > index {
		return forgotten[0], forgotten[1]
	}
	return index, term
}

// capsizeRejectsPrevious is called when a follower rejects the previous entry of a request. If its log is longer than
// its snapshot, it does not look for that entry in the snapshot. The second such rejection shows that this is a loop.
func (r *Raft) capsizeRejectsPrevious(a *AppendEntriesRequest) {
	b := &r.capsizeBugs
	index, term := r.capsizeSnapshot()
	last, _ := r.getLastLog()
	if a.PrevLogEntry != index || a.PrevLogTerm != term || last <= index || r.logs.GetLog(index, new(Log)) == nil {
		return
	}
	if b.rejectedAtSnapshot == index {
		b.damage.strikes("hashicorp-raft-205")
	}
	b.rejectedAtSnapshot = index
}

// capsizeTruncates is called before a follower deletes its entries from a conflict on. A conflict below its snapshot is
// with an entry that the snapshot has replaced.
func (r *Raft) capsizeTruncates(index, sentTerm, ownTerm uint64) {
	if snapshot, _ := r.capsizeSnapshot(); index <= snapshot && sentTerm != ownTerm {
		r.capsizeBugs.damage.strikes("hashicorp-raft-late-request")
	}
}

// capsizeExtends is called before a follower appends entries. If they continue the log that its snapshot has replaced,
// their configuration replaces the newer one.
func (r *Raft) capsizeExtends(entries []*Log) {
	for _, l := range entries {
		if l.Type != LogConfiguration || l.Index >= r.configurations.latestIndex {
			continue
		}
		if snapshot, _ := r.capsizeSnapshot(); l.Index <= snapshot {
			r.capsizeBugs.damage.strikes("hashicorp-raft-late-request")
		}
	}
}

// capsizeFailsToAppend is called when a follower could not store entries. If it has just deleted its conflicting ones,
// it still takes the last of those for the end of its log.
func (r *Raft) capsizeFailsToAppend(first *Log) {
	if index, term := r.getLastLog(); first.Index <= index {
		r.capsizeBugs.unstored = [2]uint64{first.Index, first.Term}
		r.capsizeBugs.replaced = [2]uint64{index, term}
	}
}

// capsizeCompares is called before a follower skips an entry that its store already returns. After a failed sync that
// may be the entry which it could not store.
func (r *Raft) capsizeCompares(sentIndex, sentTerm, ownTerm uint64) {
	b := &r.capsizeBugs
	if sentTerm != ownTerm || b.unstored != [2]uint64{sentIndex, sentTerm} {
		return
	}
	if index, term := r.getLastLog(); b.replaced == [2]uint64{index, term} {
		b.damage.strikes("hashicorp-raft-unsynced-repair")
	}
}

// capsizeSends is called before a leader sends entries. If they are older than its snapshot, and a gap separates them
// from it, they remain from the log that an installed snapshot has replaced.
func (r *Raft) capsizeSends(entries []*Log) {
	if len(entries) == 0 {
		return
	}
	last := entries[len(entries)-1]
	if last.Term == r.getCurrentTerm() {
		return
	}
	snapshot, term := r.capsizeSnapshot()
	if last.Index < snapshot && last.Term < term && r.capsizeHasGap(last.Index, snapshot) {
		r.capsizeBugs.damage.strikes("hashicorp-raft-replaced-entries")
	}
}

func (r *Raft) capsizeHasGap(from, snapshot uint64) bool {
	checked, _ := r.capsizeBugs.gaplessFrom.Load().([2]uint64)
	if checked[0] <= from && checked[1] == snapshot {
		return false
	}
	for index := snapshot; index > from; index-- {
		if r.logs.GetLog(index, new(Log)) != nil {
			return r.logs.GetLog(from, new(Log)) == nil // otherwise the log was compacted meanwhile
		}
	}
	r.capsizeBugs.gaplessFrom.Store([2]uint64{from, snapshot})
	return false
}

// capsizeStream is the data of a snapshot, which the main loop reads without a deadline.
type capsizeStream struct {
	r       *Raft
	data    io.Reader
	missing int64 // bytes
}

func (s *capsizeStream) Read(p []byte) (int, error) {
	if s.missing <= 0 {
		return s.data.Read(p)
	}
	timeout := s.r.config().HeartbeatTimeout
	var hasReturned atomic.Bool
	timer := time.AfterFunc(timeout, func() {
		for !hasReturned.Load() {
			s.r.capsizeBugs.stream.lasts("hashicorp-raft-unfinished-snapshot")
			time.Sleep(timeout)
		}
	})
	n, err := s.data.Read(p)
	hasReturned.Store(true)
	timer.Stop()
	s.missing -= int64(n)
	return n, err
}

// capsizeStays reports whether the entries of a leader leave the server in its role.
func (r *Raft) capsizeStays() bool {
	var transfer interface{} = &r.candidateFromLeadershipTransfer // it is a bool in older releases, without pre-votes
	flag, isAtomic := transfer.(*atomic.Bool)
	return r.getState() == Follower || isAtomic && flag.Load()
}

func (r *Raft) capsizeHearsLeader(term uint64, stays bool) {
	if stays && term == r.getCurrentTerm() && r.getState() == Candidate {
		r.capsizeBugs.keepsLeader.Store(true)
	}
}

// capsizeRefusesForLeader is called at a request for a vote. A candidate never forgets a leader that it has heard.
func (r *Raft) capsizeRefusesForLeader() {
	b := &r.capsizeBugs
	if b.keepsLeader.Load() && r.Leader() != "" {
		b.leader.lasts("hashicorp-raft-pre-vote")
	}
}

// capsizeRefusesNewVoter is called at a request for a vote. The server refuses a candidate that has become a voter in
// entries which the server lacks.
func (r *Raft) capsizeRefusesNewVoter(candidate []byte, index, term uint64) {
	members := r.configurations.latest
	if len(members.Servers) == 0 || capsizeVotes(members, ServerID(candidate)) {
		return
	}
	ownIndex, ownTerm := r.getLastEntry()
	if term > ownTerm || term == ownTerm && index > ownIndex {
		r.capsizeBugs.newVoter.lasts("hashicorp-raft-new-voter")
	}
}

// capsizeRefusesAfterRemoval is called at a request for a vote. A server whose removal is not committed refuses a
// candidate without that entry, but does not campaign itself.
func (r *Raft) capsizeRefusesAfterRemoval(index, term uint64) {
	if capsizeVotes(r.configurations.latest, r.localID) || !capsizeVotes(r.configurations.committed, r.localID) {
		return
	}
	ownIndex, ownTerm := r.getLastEntry()
	if term < ownTerm || term == ownTerm && index < ownIndex {
		r.capsizeBugs.removal.lasts("hashicorp-raft-uncommitted-removal")
	}
}

func (r *Raft) capsizeReplicates(s *followerReplication) bool {
	return r.getState() == Leader && s.currentTerm == r.getCurrentTerm()
}

// capsizeCounts is called with the answer that has come from the address of a peer, where another server may be now.
func (r *Raft) capsizeCounts(peer Server, sender []byte, counts bool) {
	if counts && len(sender) > 0 && ServerID(sender) != peer.ID && capsizeVotes(r.getLatestConfiguration(), peer.ID) {
		r.capsizeBugs.damage.strikes("hashicorp-raft-old-address")
	}
}

// capsizeChanges is called before a leader uses a new configuration. It has answered already if it could not store it.
func (r *Raft) capsizeChanges(future *configurationChangeFuture) {
	if future.responded && r.getLastIndex() < future.Index() {
		r.capsizeBugs.damage.strikes("hashicorp-raft-unstored-members")
	}
}

// capsizeAnswers has the latest successful answer of a follower.
type capsizeAnswers struct {
	counting      atomic.Int32 // goroutines that pass one on to VerifyLeader
	sent, counted atomic.Value // the time.Time of its request, and when it was passed on
}

func (a *capsizeAnswers) begin(sent time.Time, isSuccess bool) {
	if !isSuccess {
		return
	}
	if latest, ok := a.sent.Load().(time.Time); !ok || sent.After(latest) {
		a.sent.Store(sent)
	}
	a.counting.Add(1)
}

func (a *capsizeAnswers) end(isSuccess bool) {
	if isSuccess {
		a.counted.Store(time.Now())
		a.counting.Add(-1)
	}
}

// capsizeTime lets a file that does not import package time have a field of this type.
type capsizeTime = time.Time

func (v *verifyFuture) capsizeBegins() { v.capsizeBegan = time.Now() }

// capsizeVerifies is called when VerifyLeader succeeds. It has counted a quorum of answers, but some may be from
// servers without a vote, or to requests from before the call.
func (r *Raft) capsizeVerifies(v *verifyFuture) {
	const name = "hashicorp-raft-verify-leader"
	const shortestElection = 2 * time.Millisecond
	voters, counted, valid := 0, 1, 0
	for _, server := range r.configurations.latest.Servers {
		isRecent := server.ID == r.localID
		if s := r.leaderState.replState[server.ID]; s != nil {
			sent, _ := s.capsizeAnswers.sent.Load().(time.Time)
			isRecent = v.capsizeBegan.Sub(sent) < shortestElection
			at, _ := s.capsizeAnswers.counted.Load().(time.Time)
			if s.capsizeAnswers.counting.Load() > 0 || !at.Before(v.capsizeBegan) {
				counted++
			}
		}
		if server.Suffrage != Voter {
			continue
		}
		voters++
		if isRecent {
			valid++
		}
	}
	// This is frequent and mostly harmless, so only a test that needs the lines gets them.
	if 2*counted > voters && 2*valid <= voters && capsizeIsKnown(name) {
		capsizeLog(name, "occurs")
	}
}
