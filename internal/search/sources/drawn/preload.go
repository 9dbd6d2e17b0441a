package drawn

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/sizes"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// preloadState tracks the tests with a preload, which is a large state that is written before the faults begin. A
// search cannot know how much a system accepts, so it begins with a moderate amount, and doubles it while such tests
// pass quickly.
type preloadState struct {
	// drawn counts these tests.
	drawn int
	// amount is the preload of the next test. It is 0 before the first one.
	amount sizes.Bytes
	// wasRefused is true once the system has failed to accept an amount.
	wasRefused bool
	// took is the total duration of these tests.
	took time.Duration
}

const (
	// The tests with a preload get at most one part in preloadShare of the time.
	preloadShare = 4
	// An amount that the system has refused is divided by refusalDivisor.
	refusalDivisor = 4
	// A test with a preload begins only while more than minLeftForPreload of the budget is left, because it writes its
	// state before any fault. With a lower value, such a test would more often outlast the budget.
	minLeftForPreload = time.Minute

	// maxFirstPreload bounds the size of the first preload, in bytes.
	maxFirstPreload = 64 << 20
	// largestPreload bounds every preload, because several clusters must fit into the memory of the machine.
	largestPreload = 256 << 20
	// The first preload aims at no fewer keys than a test can write in firstPreloadSeconds.
	firstPreloadSeconds = 5
	// The first preload aims at no fewer than fewestPreloadKeys keys, and doubling stops at mostPreloadKeys.
	fewestPreloadKeys = 256
	mostPreloadKeys   = 1 << 20

	// Most systems compact nothing before about 10,000 entries, so a smaller first preload is raised to compactionKeys
	// keys, or to as many of them as the system can write in compactionSeconds.
	compactionKeys    = 12_000
	compactionSeconds = 15
)

// nextPreload returns the amount with which the next test begins, which is 0 for most tests. Before the first test with
// a preload, it also sets s.preloads.amount. Tests in virtual time get none, because there a large state takes no
// longer to recover than a small one.
func (s *Source) nextPreload() sizes.Bytes {
	p := &s.preloads
	isPossible := s.subject.Timing.WallClock && !s.subject.Set[plankey.Preload] && s.subject.System.PreloadEntrySize > 0
	hasTime := s.subject.Budget >= subject.MinBudgetForProbes && s.subject.Left() > minLeftForPreload
	isWithinShare := p.took <= time.Since(s.subject.Started)/preloadShare
	if !isPossible || !hasTime || !isWithinShare || !s.isDue(preloadAt) {
		return 0
	}
	if p.drawn == 0 {
		p.amount = s.firstPreloadAmount()
	}
	return p.amount
}

// firstPreloadAmount returns the size of the first preload. It takes the largest of the numbers of keys that the first
// preload aims at, and limits their size to maxFirstPreload.
func (s *Source) firstPreloadAmount() sizes.Bytes {
	rate := int64(cmp.Or(s.subject.Timing.BacklogRate, s.subject.System.Throughput))
	keys := max(firstPreloadSeconds*rate, fewestPreloadKeys)
	if measured := s.subject.Calibration; measured != nil {
		keysForCompaction := min(int64(compactionSeconds*measured.Throughput), compactionKeys)
		keys = max(keys, keysForCompaction)
	}
	return sizes.Bytes(min(keys*s.subject.System.PreloadEntrySize, maxFirstPreload))
}

// drawWithPreload draws a test with a preload, and counts it in s.preloads. Such a test takes too long to leave its
// faults to chance, so they always make nodes recover their state, and its probes restart all nodes. Every second one,
// beginning with the first, has frequent snapshots instead of a long log.
func (s *Source) drawWithPreload(
	seed uint64, system explore.System, amount sizes.Bytes,
) (plans.Plan, schedule.Schedule) {
	plan := s.subject.Plan
	plan.Preload = amount
	plan.Nemesis = s.subject.Survivable([]string{"kill", "partition", powerFailure, "remove"})
	// With several groups, each would get only a part of the amount.
	system.MaxGroups = 0
	plan, faults := s.subject.Draw(plan, seed, system, s.subject.Set.With(plankey.Nemesis))
	if slices.Contains(plan.Nemesis, "kill") && !s.subject.Set[plankey.ProbeFaults] {
		plan.ProbeFaults = []string{faultspec.ProbeKill}
	}
	if s.preloads.drawn%2 == 0 {
		s.lowerSnapshotSettings(&plan)
	}
	s.preloads.drawn++
	return plan, faults
}

// allowForPreload gives the nodes of a test the time to recover its preload.
func (s *Source) allowForPreload(plan *plans.Plan) {
	allowance := plan.PreloadAllowance(s.subject.System.PreloadEntrySize)
	if !s.subject.Set[plankey.ReadyLimit] {
		plan.ReadyLimit += allowance
	}
	if !s.subject.Set[plankey.RecoveryLimit] {
		plan.RecoveryLimit += allowance
	}
}

// measurePreload adapts the next amount to the outcome of a test. The system has never promised to take an amount, so
// one that it has refused is lowered for good.
func (s *Source) measurePreload(o *trial.Outcome) {
	p := &s.preloads
	amount := o.Plan.Preload
	if amount == 0 || s.subject.Set[plankey.Preload] {
		return
	}
	p.took += o.Took
	// A test is quick if one with twice the amount would still fit into the share of the budget for these tests.
	isQuick := o.Took < s.subject.Budget/(2*preloadShare)
	switch {
	case o.Decided() && isQuick && !p.wasRefused:
		p.amount = min(2*amount, largestPreload, sizes.Bytes(mostPreloadKeys*s.subject.System.PreloadEntrySize))
	case o.LacksPreload() && !o.Decided() && o.CountedViolation() == nil:
		p.wasRefused = true
		p.amount = amount / refusalDivisor
	}
}
