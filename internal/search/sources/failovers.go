package sources

// This file has the source of the tests that go through many elections of a bare majority. A system whose
// timeouts are not random enough may lose only one such election in twenty, and other tests have too few of them.

import (
	"math"
	"time"

	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// wantedElections find a bug of one election in twenty in 999 of 1,000 searches.
const wantedElections = 136

// The links have a delay, because the varying times of fsyncs would otherwise soon move equal timers far enough apart
// to end the election. But it must be a small part of the range of the timeouts, which is unknown. So it is short until
// the tests have shown a wide range, in which most elections take a single term.
const (
	// These divide the time of an election. With a longer delay, the checker would have to allow many more terms.
	shortDelaysPerElection, longDelaysPerElection = 130, 36
	// wideRangeShare is the least share of those elections. The script splits one vote in eight on purpose, and a second
	// split vote in the first test keeps the delay short.
	wideRangeShare = 0.76
	// shortTests is the number of tests with few elections at the start, so that each delay is tried briefly first.
	shortTests = 2
)

// Failovers offers one test at a time, because the outcome decides the delay of the next one.
type Failovers struct {
	subject *subject.Subject
	// isRunning is true from the start of a test until its outcome is observed, and tests counts those outcomes.
	isRunning bool
	tests     int
	// elections counts the leaders that the statuses of those tests have shown, and prompt those of the very next term.
	elections, prompt int
}

// NewFailovers returns the source of a calibrated search.
func NewFailovers(s *subject.Subject) *Failovers { return &Failovers{subject: s} }

// Offers returns a test with few elections at first, and later one with many.
func (s *Failovers) Offers() []Offer {
	if s.isRunning || s.subject.OnlyRules != nil || !s.subject.HasScripts() || s.subject.System.ServeWithin == 0 {
		return nil
	}
	rule, cycles := rules.FewFailovers, 1
	if s.tests >= shortTests {
		rule, cycles = rules.ManyFailovers, rules.CyclesOfManyFailovers
	}
	elections := float64(cycles * rules.FailoversPerCycle)
	return []Offer{{
		Situation: rule.Name,
		Worth:     2 * LikelyWorth * math.Sqrt(float64(cycles)),
		Variety:   wantedElections / float64(rules.CyclesOfManyFailovers*rules.FailoversPerCycle),
		Elections: startElections + elections,
		Make:      func() (*trial.Test, error) { return s.testOf(rule, cycles) },
	}}
}

// testOf returns the test of a script with a number of cycles, if the system supports it.
func (s *Failovers) testOf(rule rules.Rule, cycles int) (*trial.Test, error) {
	t, support := s.subject.ScriptTest(rule, s.subject.NextScriptSeed(rule.Name))
	if !support.Works {
		return nil, nil
	}
	// The script ends by itself, so the limit only has to leave each cycle the time of a whole script.
	t.Plan.TimeLimit *= time.Duration(cycles)
	if !s.subject.Set[plankey.LinkDelay] {
		t.Plan.LinkDelay = s.linkDelay(t.Faults.Script.Election)
	}
	s.isRunning = true
	return &t, nil
}

// linkDelay returns the delay for a test in which an election takes a given time.
func (s *Failovers) linkDelay(election time.Duration) time.Duration {
	delay := election / shortDelaysPerElection
	if s.elections > 0 && float64(s.prompt) >= wideRangeShare*float64(s.elections) {
		delay = election / longDelaysPerElection
	}
	return min(max(delay.Round(time.Millisecond), time.Millisecond), s.subject.System.MaxLinkDelay)
}

// Observe adds the elections of a test to those of the source.
func (s *Failovers) Observe(o *trial.Outcome) Use {
	s.isRunning = false
	s.tests++
	var led uint64
	for i := range o.Run.History {
		status := o.Run.History[i].Status
		if status == nil || status.Role != "leader" || status.Term <= led {
			continue
		}
		if led > 0 {
			s.elections++
			if status.Term == led+1 {
				s.prompt++
			}
		}
		led = status.Term
	}
	return CountIfTested(o)
}
