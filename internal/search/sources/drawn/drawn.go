// Package drawn is the source of the tests whose workload, nodes, settings and faults are drawn from a seed. A short
// search has too few tests to leave the most useful ones to chance, so some positions of the sequence have fixed
// faults.
package drawn

import (
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// Progress is what the tests of all sources have shown so far.
type Progress interface {
	// Events returns the events at which a test can aim its faults.
	Events() []explore.Event
	// Faults returns how often each fault has taken effect, by its name.
	Faults() map[string]int
	// MeanOverhead returns how long it takes to start, stop and judge a test.
	MeanOverhead() time.Duration
	// Slowness returns the real time of all tests divided by the length of their histories, or 0 before the first one.
	Slowness() float64
	// LeaveOut records a kind of test that the search cannot run, so that the verdict names it.
	LeaveOut(what string)
}

// Source draws tests.
type Source struct {
	subject  *subject.Subject
	progress Progress
	preloads preloadState
	// manyGroupsTook adds up the real time of the tests with more than fewGroups.
	manyGroupsTook time.Duration
}

// New returns the source of a search. The subject must be calibrated before the first test is drawn.
func New(s *subject.Subject, progress Progress) *Source {
	return &Source{subject: s, progress: progress}
}

// These describe the offers of ordinary and of dense tests. For its cost, each is worth about as much as a rule. They
// last longer than their estimates say, but cost less for each election time, because a script sends bursts of
// requests.
const (
	ordinaryWorth, ordinaryElections, variety = 9, 9, 150
	denseWorth, denseElections, denseVariety  = 5, 6, 60
)

// modelFactor raises the worth of the tests of a system with a model, because no script sends the requests in which an
// application keeps its own promises.
const modelFactor = 4

// Offers returns the next tests.
func (s *Source) Offers() []sources.Offer {
	offers := s.offers()
	if s.subject.Plan.Workload == declared.Model {
		for i := range offers {
			offers[i].Worth *= modelFactor
		}
	}
	return offers
}

// offers returns nothing if the rest of the budget is too short for any test.
func (s *Source) offers() []sources.Offer {
	if s.subject.Left() <= s.progress.MeanOverhead()+s.subject.Timing.ShortestTest {
		return nil
	}
	// The first test of each position has what no script has, such as watches and several groups.
	position := fmt.Sprintf("drawn.%d", s.subject.DrawnTests%subject.BasicEvery)
	offers := []sources.Offer{{
		Situation: "drawn", Worth: ordinaryWorth, Variety: variety, Shared: []string{position, "any drawn"},
		Elections: ordinaryElections, IgnoresBudget: true, Make: s.Next,
	}}
	if s.subject.Tests > 0 || s.subject.Set.HasAny(plankey.ChoosesFaults) {
		return offers
	}
	for _, focus := range explore.Focuses {
		situation := "dense." + string(focus)
		worth, elections := float64(denseWorth), float64(denseElections)
		if focus == explore.OnMembers {
			// Such a test has more nodes and takes longer, but no other one has as many of its procedures.
			worth, elections = 2*worth, 2*elections
		}
		offers = append(offers, sources.Offer{
			Situation: situation, Worth: worth, Variety: denseVariety, Elections: elections,
			Shared: []string{string(focus), "any dense"},
			Make:   func() (*trial.Test, error) { return s.dense(focus, s.subject.NextScriptSeed(situation)), nil },
		})
	}
	return offers
}

// dense draws a test that is dense in one kind of event. It returns nil if the system or the user's plan rules that
// out.
func (s *Source) dense(focus explore.Focus, seed uint64) *trial.Test {
	system := s.subject.System
	system.Focus = focus
	system.Events = s.progress.Events()
	plan, faults := s.subject.Draw(s.subject.Plan, seed, system, s.subject.Set)
	s.subject.LowerSnapshots(&plan, subject.MinThreshold)
	s.limitCheckTimeout(&plan)
	t := trial.Test{Plan: plan, Faults: faults, Role: trial.Drawn, HasDrawnValues: true}
	if len(faults.Steps) == 0 || s.subject.Runner.Validate(t) != nil {
		return nil
	}
	return &t
}

// Next draws the next test of this shard. It fails if the system allows none of many plans in a row.
func (s *Source) Next() (*trial.Test, error) {
	var err error
	for range maxRejected {
		next := s.drawSeed(s.subject.NextSeed(), s.progress.MeanOverhead())
		err = s.subject.Runner.Validate(next)
		if err == nil {
			next.HasDrawnValues = true
			return &next, nil
		}
		// If the number of nodes alone is invalid, no test will have it, which the user should learn.
		if s.subject.ValidateSize(next.Plan.Nodes) != nil {
			s.progress.LeaveOut(trial.ClustersOf(next.Plan.Nodes) + ", which the description of the system does not allow")
		}
	}
	return nil, fmt.Errorf("draw a test: %w", err)
}

// Observe measures the kinds of test that get only a share of the time. A stuck test says nothing about their cost.
func (s *Source) Observe(o *trial.Outcome) sources.Use {
	if o.Stuck {
		return sources.Count
	}
	s.measurePreload(o)
	if o.Plan.Groups > fewGroups {
		s.manyGroupsTook += o.Took
	}
	return sources.Count
}

// HasPreloaded reports whether a test with a large initial state has been drawn.
func (s *Source) HasPreloaded() bool { return s.preloads.drawn > 0 }
