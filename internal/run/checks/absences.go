package checks

// This file takes one node of the healed cluster away at a time, lets it miss something, and brings it back.
//
// It catches a leader that never gives up a transfer to an absent node, a follower that only the next write would bring
// up to date, a promoted node that does not vote, and a returning follower that deposes the leader. It must not accuse
// a node that recovers slowly or a system that refuses transfers, and it demands a stable leader only of a system that
// promises one.
//
// # What is set aside
//
// The excuse election-under-overload (fact) allows a returning follower to depose the leader sometimes while the
// machine is overloaded. Three elections in three tries are a violation even then, and one election without overload
// leaves the run unknown.

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

var leaderStays = demands.Demand{
	Key: histories.LeaderStays, Checker: demands.Progress, Class: demands.Liveness,
	Met:     "no follower was seen to depose the leader",
	Unmet:   "a follower that returns deposes the leader",
	Excuses: demands.NeedsEveryNode,
}

const (
	rounds = 5
	// A backlog has up to 2^backlogDoublings writes, which is more than most systems send in one batch or keep in flight.
	// Its writers stop after backlogTime in any case.
	backlogDoublings = 10
	backlogWriters   = 8
	backlogTime      = 3 * time.Second
	// absentTransferTime is how long a transfer to an absent node is tried.
	absentTransferTime = 500 * time.Millisecond
	// A follower is isolated for half of the time in which a quorum must serve, but at most for longestIsolation.
	longestIsolation = 5 * time.Second
	// A single election may have another cause, so it is a violation only if one follows each of stableTries returns.
	stableTries = 3
)

// missed is what happens while a node is absent, besides writes.
type missed int

const (
	missesOnlyWrites missed = iota
	// missesTransfer means that the leader tries to hand over to the absent node.
	missesTransfer
	// missesElection means that another node becomes the leader.
	missesElection
	// missesPromotion means that the node leaves as a learner, and is made a voter meanwhile.
	missesPromotion
)

// Absences takes a random node away in each of several rounds.
func Absences(ctx context.Context, s *disturb.Session) bool {
	if s.Spare() == 0 || s.Groups.Count > 1 {
		return true
	}
	s.FindReaders(ctx)
	var lastValue int64
	for range rounds {
		if !round(ctx, s, &lastValue) {
			return false
		}
	}
	return true
}

// round lets a node miss something. The node then returns either to an idle cluster, or to one that needs its vote.
func round(ctx context.Context, s *disturb.Session, lastValue *int64) bool {
	node := disturb.Pick(s.Random, s.Nodes)
	how := s.AnyAbsence()
	event := disturb.Pick(s.Random, missable(s))
	isNeeded := s.Random.IntN(2) == 0
	if event == missesPromotion {
		node = disturb.Pick(s.Random, probe.Except(s.Nodes, s.AwaitLeader(ctx)))
		if !s.ChangeVote(ctx, clusters.DemoteMember, node) {
			return false
		}
	}
	if !s.TakeAway(ctx, how, node) {
		return false
	}
	situation := node + " was " + how.State
	if event == missesTransfer {
		// This transfer cannot succeed, and the leader must give it up.
		_ = s.Transfer(ctx, node, absentTransferTime)
		situation += ", and was asked to take over as the leader"
	}
	if !s.DemandWrite(ctx, probe.WriteAbsent, node, situation) {
		return false
	}
	situation += fmt.Sprintf(", and missed up to %d writes", 1+writeBacklog(ctx, s, lastValue))
	switch event {
	case missesElection:
		// The round is useful even if the transfer fails.
		_ = s.Transfer(ctx, disturb.Pick(s.Random, s.Present()), probe.TransferTimeout)
		situation += " and a transfer to another node"
	case missesPromotion:
		if !s.ChangeVote(ctx, clusters.PromoteMember, node) {
			return false
		}
		situation += " and its promotion"
		// A learner does not campaign, so it has to learn of a new term in another way.
		if s.CanTransfer() && s.Random.IntN(2) == 0 {
			leader := s.AwaitLeader(ctx)
			_ = s.Transfer(ctx, disturb.Pick(s.Random, probe.Except(s.Present(), leader)), probe.TransferTimeout)
			situation += " and a transfer to another node"
		}
	}
	if isNeeded {
		return returnToBareQuorum(ctx, s, node, situation)
	}
	return s.BringBack(ctx, node) && s.DemandIdleCatchUp(ctx, situation, node)
}

func missable(s *disturb.Session) []missed {
	events := []missed{missesOnlyWrites, missesOnlyWrites}
	if s.CanTransfer() {
		events = append(events, missesTransfer, missesTransfer, missesElection)
	}
	if s.CanChangeVotes() {
		events = append(events, missesPromotion)
	}
	return events
}

// returnToBareQuorum takes the leader and all other spare nodes away before a node returns, so that nobody can tell the
// node what it has missed before its vote is needed.
func returnToBareQuorum(ctx context.Context, s *disturb.Session, node, situation string) bool {
	others := s.Present()
	s.Random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	leaving := s.LeaderFirst(others)[:s.Spare()]
	how := s.AnyAbsence()
	if !s.TakeAway(ctx, how, leaving...) || !s.BringBack(ctx, node) {
		return false
	}
	situation += fmt.Sprintf("; it returned when %s had been %s", lists.And(leaving), how.State)
	if !s.DemandWrite(ctx, probe.WriteNeeding, node, situation) || !s.BringBack(ctx, leaving...) {
		return false
	}
	return s.DemandIdleCatchUp(ctx, situation+", and then all nodes were back", append(leaving, node)...)
}

// writeBacklog writes a random number of values that follow lastValue, and returns how many it has sent. Their results
// do not matter.
func writeBacklog(ctx context.Context, s *disturb.Session, lastValue *int64) int64 {
	first := *lastValue
	last := first + 1<<s.Random.IntN(backlogDoublings+1) - 1
	var value atomic.Int64
	value.Store(first)
	node := s.LeaderFirst(s.Present())[0]
	end := s.Clock.Now() + backlogTime
	ctx, cancel := context.WithTimeout(ctx, s.Timeouts.LongestDemand(backlogTime))
	defer cancel()
	count := int(min(backlogWriters, last-first))
	writers := s.Requests.StartClients(ctx, count, func(ctx context.Context, _ int, sender *probe.Client) error {
		for value.Load() < last && s.Clock.Now() < end && ctx.Err() == nil {
			if sender.Ask(ctx, node, s.Requests.Write(1+value.Add(1))) != nil {
				s.Sleep(ctx, probe.RetryPause)
			}
		}
		return nil
	})
	_, _ = writers.Await(ctx)
	*lastValue = value.Load()
	return *lastValue - first
}

// CheckStableLeader demands that a follower which has timed out in isolation returns without deposing the leader.
func CheckStableLeader(ctx context.Context, s *disturb.Session) bool {
	if !s.StableLeader || !s.May(faultspec.ProbePartition) || s.Spare() == 0 || s.Groups.Count > 1 {
		return true
	}
	wait := min(s.ServeWithin/2, longestIsolation)
	situation := fmt.Sprintf("%d times a follower was isolated for %s without an election", stableTries, wait)
	return s.Demand(ctx, leaderStays, "", situation, func() error {
		var elections []string
		wasOverloaded := s.WatchLoad()
		for len(elections) < stableTries {
			leader := s.AwaitLeader(ctx)
			_, before := s.Observer.Leader()
			node := disturb.Pick(s.Random, probe.Except(s.Nodes, leader))
			if !s.TakeAway(ctx, disturb.Isolated, node) || !s.Sleep(ctx, wait) {
				return probe.ErrUndecided
			}
			_, during := s.Observer.Leader()
			if !s.BringBack(ctx, node) || !s.Sleep(ctx, wait) {
				return probe.ErrUndecided
			}
			winner, after := s.Observer.Leader()
			if before == 0 || during != before || after <= before {
				setAsideElections(s, elections, wasOverloaded())
				return nil
			}
			if winner == node && s.TakeFailedTransfer(node) {
				continue // The election may be the late end of that transfer, so another try replaces this one.
			}
			elections = append(elections, fmt.Sprintf("from %d to %d for %s", before, after, node))
		}
		return fmt.Errorf("the leader's term rose when it returned, %s", lists.And(elections))
	})
}

// setAsideElections records the elections that have followed some returns of a follower, but not all of them. They may
// be chance, but a follower that only sometimes deposes the leader causes them too.
func setAsideElections(s *disturb.Session, elections []string, wasOverloaded bool) {
	if len(elections) == 0 {
		return
	}
	excuse := grounds.ByGuess("unrepeated-election", "if that is allowed, remove `stable-leader` from the system file")
	if wasOverloaded {
		excuse = grounds.ByFact("election-under-overload")
	}
	s.SetAside(excuse, "an election has followed the return of a follower", "the term rose "+lists.And(elections))
}
