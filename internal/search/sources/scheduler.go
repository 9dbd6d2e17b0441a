package sources

import (
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A Scheduler chooses the offer that promises most for its cost. The worth of a situation falls with each test that
// aims at it, so any budget gets breadth before depth. In a long search, the situations with more worth and variety get
// more of the time.
type Scheduler struct {
	// rotation says how long each script has waited in a series of searches. It may be nil.
	rotation *results.Rotation
	// usualWait is the mean of those numbers of searches among the first offers, or 0 before the first choice.
	usualWait float64
	// begun counts the tests that have aimed at each situation, shared or not.
	begun map[string]float64
	// begunBy counts the tests of each source.
	begunBy map[Source]float64
	// These add up the tests that have run to their end: all of them, those of a source, and those of a situation.
	all         cost
	bySource    map[Source]cost
	bySituation map[string]cost
}

// A cost compares the real time of some tests with the durations that their offers have estimated.
type cost struct{ seconds, elections float64 }

// priorElections is the weight of a broader measurement in the estimate for a source or a situation. It is about that
// of one short script, so a few tests suffice to replace it.
const priorElections = 3

// perElection returns the seconds for each estimated election time. prior is the answer if nothing was measured.
func (c cost) perElection(prior float64) float64 {
	return (c.seconds + priorElections*prior) / (c.elections + priorElections)
}

func (c cost) plus(other cost) cost {
	return cost{c.seconds + other.seconds, c.elections + other.elections}
}

const (
	// After n tests, the next one of a script is worth 1/(1+n*repetitionPenalty) of the first. With this value, the
	// second test of a rule is worth about as much as the first of an ordinary cell.
	repetitionPenalty = 4
	// sharedWorth is what a test gains for each shared situation that no test has aimed at yet. It lets the topics, the
	// procedures and the faults take turns.
	sharedWorth = 3
	// The tests of one source resemble each other, and so find the same bugs. After similarTests of them, its offers are
	// worth 1/√2 as much, and they go on falling with the square root.
	similarTests = 3
)

// NewScheduler returns a scheduler that has measured nothing. rotation may be nil.
func NewScheduler(rotation *results.Rotation) *Scheduler {
	return &Scheduler{
		rotation:    rotation,
		begun:       make(map[string]float64),
		begunBy:     make(map[Source]float64),
		bySource:    make(map[Source]cost),
		bySituation: make(map[string]cost),
	}
}

// A Choice is an offer that the scheduler has taken, with its source and its test.
type Choice struct {
	Offer
	Source Source
	Test   *trial.Test
	// value is the worth of the test for each second that it is expected to take.
	value float64
}

// Choose makes the test of the best offer among those that fit. It returns nil if no source can make one now.
func (s *Scheduler) Choose(among []Source, fits func(Offer) bool) (*Choice, error) {
	var choices []Choice
	for _, source := range among {
		for _, offer := range source.Offers() {
			if fits(offer) {
				choices = append(choices, Choice{Offer: offer, Source: source})
			}
		}
	}
	if s.usualWait == 0 {
		s.usualWait = s.meanWait(choices)
	}
	for i := range choices {
		choices[i].value = s.worthOf(choices[i]) / s.secondsOf(choices[i])
	}
	for len(choices) > 0 {
		best := 0
		for i := range choices {
			if choices[i].value > choices[best].value {
				best = i
			}
		}
		chosen := choices[best]
		// An impossible test counts too, so that it is not tried at every choice.
		s.begun[chosen.Situation]++
		var err error
		if chosen.Test, err = chosen.Make(); err != nil {
			return nil, err
		}
		if chosen.Test != nil {
			s.begunBy[chosen.Source]++
			for _, situation := range chosen.Shared {
				s.begun[situation]++
			}
			return &chosen, nil
		}
		choices = slices.Delete(choices, best, best+1)
	}
	return nil, nil
}

// Measure learns the cost of a chosen test. One that was ended early, or has waited for a stuck cluster, shows none.
func (s *Scheduler) Measure(c *Choice, o *trial.Outcome) {
	if o.Interrupted || o.Stuck {
		return
	}
	measured := cost{seconds: o.Took.Seconds(), elections: c.Elections}
	s.all = s.all.plus(measured)
	s.bySource[c.Source] = s.bySource[c.Source].plus(measured)
	s.bySituation[c.Situation] = s.bySituation[c.Situation].plus(measured)
}

// TimeFor estimates the real time of all tests that a source offers. It is 0 until a test has been measured.
func (s *Scheduler) TimeFor(source Source) time.Duration {
	var seconds float64
	for _, offer := range source.Offers() {
		if s.all.seconds > 0 {
			seconds += s.secondsOf(Choice{Offer: offer, Source: source})
		}
	}
	return time.Duration(seconds * float64(time.Second))
}

// secondsOf estimates the real time of a test. Until a test has been measured, only the ratios of the estimates matter.
func (s *Scheduler) secondsOf(c Choice) float64 {
	usual := 1.0
	if s.all.seconds > 0 {
		usual = s.all.seconds / s.all.elections
	}
	ofSource := s.bySource[c.Source].perElection(usual)
	own := s.bySituation[c.Situation]
	if c.Variety > 0 {
		// These tests differ in their costs, so one slow test must not keep the others from running.
		const priorTests = 3
		own = own.plus(cost{seconds: priorTests * c.Elections * ofSource, elections: priorTests * c.Elections})
	}
	return c.Elections * own.perElection(ofSource)
}

// worthOf returns what the next test of an offer is worth, after the tests that have begun.
func (s *Scheduler) worthOf(c Choice) float64 {
	offer := c.Offer
	worth := offer.Worth / (1 + repetitionPenalty*s.begun[offer.Situation]/max(offer.Variety, 1))
	for _, situation := range offer.Shared {
		worth += sharedWorth / (1 + repetitionPenalty*s.begun[situation])
	}
	if offer.Variety == 0 && s.rotation.Continues() {
		// A script gains for each search that has had no time for it, so that a series of short ones tries them all.
		worth *= s.waitOf(offer) / s.usualWait
	}
	return worth / math.Sqrt(1+s.begunBy[c.Source]/similarTests)
}

// waitOf returns the number of searches since a script has been tried, which is at least 1.
func (s *Scheduler) waitOf(offer Offer) float64 {
	if !s.rotation.Continues() || s.begun[offer.Situation] > 0 {
		return 1
	}
	return float64(max(1, s.rotation.Searches-s.rotation.LastTried(offer.Situation)))
}

// meanWait returns the mean wait of some offers, or 0 if there are none.
func (s *Scheduler) meanWait(choices []Choice) (mean float64) {
	for _, c := range choices {
		mean += s.waitOf(c.Offer) / float64(len(choices))
	}
	return mean
}
