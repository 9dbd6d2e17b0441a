package drawn

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
)

// The drawn tests run in cycles of [subject.BasicEvery] tests. These are the positions in a cycle that are reserved for
// a certain kind of test.
const (
	// basicAt is the position of the test of [subject.Subject.Basic].
	basicAt = 1
	// powerFailuresAt is the position of a test that has only power failures.
	powerFailuresAt = 2
	// groupsAt is the position of a basic test with several Raft groups.
	groupsAt = 3
	// randomMovesAt is the position of a test whose script draws its moves. Such a test recurs after every
	// [subject.Timing.MovesEvery] tests, so a cycle can have several of them.
	randomMovesAt = 4
	// preloadAt is the position of a test with a preload. If one is due, it replaces the test at randomMovesAt.
	preloadAt = randomMovesAt
	// busyAt is the position of the test that has the full rate in real time. See quietOperations.
	busyAt = 7
)

// isDue reports whether the next test is at the given position of its cycle, and the user has left the faults to the
// search.
func (s *Source) isDue(position uint64) bool {
	return s.subject.DrawnTests%subject.BasicEvery == position && !s.subject.Set.HasAny(plankey.ChoosesFaults)
}

// hasAbsences reports whether an absent node is to miss many changes in the next test. Such a test needs snapshots or
// changes of the members. Without them the node would only catch up from the log, which the other tests cover.
func (s *Source) hasAbsences() bool {
	hasSnapshots := slices.ContainsFunc(s.subject.System.Settings, func(own explore.Setting) bool { return own.Low != "" })
	isUseful := hasSnapshots || s.subject.System.Works(subject.WithDefaults("remove"))
	return isUseful && slices.ContainsFunc(s.subject.Timing.AbsencesAt, s.isDue)
}

// hasOnlyPowerFailures reports whether the next test has only power failures. If the timing of the search asks for
// such tests, one follows each basic test.
func (s *Source) hasOnlyPowerFailures() bool {
	hasTurn := s.subject.Timing.TestsPowerAlone && s.isDue(powerFailuresAt)
	return hasTurn && s.subject.System.Works(subject.WithDefaults(powerFailure))
}

// hasOnlyStops reports whether the next test has only orderly stops. In real time a minute has too few faults to leave
// it to chance whether the code for a shutdown runs, so the first test whose faults are not fixed is such a test.
func (s *Source) hasOnlyStops() bool {
	// The position groupsAt is free unless the system can have several groups. The next free one is busyAt, because in
	// real time the positions in between are for random moves and absences.
	position := uint64(groupsAt)
	if s.subject.System.MaxGroups > 1 {
		position = busyAt
	}
	// Only the first cycle has such a test.
	hasTurn := s.subject.DrawnTests == position && s.isDue(position)
	return hasTurn && s.subject.Timing.WallClock && s.subject.System.Works(subject.WithDefaults(orderlyStop))
}
