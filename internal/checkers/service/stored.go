package service

import (
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/demands"
)

// No run makes these demands, but the stored runs of the former simulator of the reference node have them.
var (
	_ = demands.Demand{
		Key: histories.QuorumServed, Checker: demands.Progress, Class: demands.Liveness,
		Met:     "bare quorums served",
		Unmet:   "a quorum that can elect a leader does not serve",
		Excuses: demands.NeedsEveryNode,
	}
	_ = demands.Demand{
		Key: histories.AnswerCurrent, Checker: demands.Progress, Class: demands.Safety,
		Unmet: "an answer of NODE is stale",
	}
	_ = demands.Demand{
		Key: histories.CrashSurvived, Checker: demands.Progress, Class: demands.Safety,
		Unmet: "the node NODE would not recover from a crash",
	}
	_ = demands.Demand{
		Key: histories.MembersRestored, Checker: demands.Membership, Class: demands.Liveness,
		Unmet:   "the members could not be changed to make NODE a voter again",
		Excuses: demands.DuringFaults,
	}
)
