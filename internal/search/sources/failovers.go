package sources

// This file has the source of the tests that go through many elections of a bare majority. A system whose
// timeouts are not random enough may lose only one such election in twenty, and other tests have too few of them.

import (
	"time"

	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

const (
	// wantedElections find a bug of one election in twenty in 999 of 1,000 searches.
	wantedElections = 136
	// Until it has had those, the source may use one part in earlyShare of the budget. It runs one test at a time, so
	// that is a smaller part of a search with concurrent tests.
	earlyShare = 3
	// Afterwards it may use one part in lateShare of the time that has passed.
	lateShare = 30
	// firstTestInTests estimates the duration of the first test, in usual tests. It starts many more processes.
	firstTestInTests = 2
)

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

// Failovers proposes one test at a time, while its share of the time allows.
type Failovers struct {
	subject *subject.Subject
	// usualTest returns how long a test of the search takes.
	usualTest func() time.Duration
	// running is the number of cycles in the test that runs, or 0 if none does.
	running int
	// cycles counts the cycles of the tests that have ended, and spent is the time that those have taken.
	cycles int
	spent  time.Duration
	// elections counts the leaders that the statuses of those tests have shown, and prompt those of the very next term.
	elections, prompt int
}

// NewFailovers returns the source of a calibrated search. usualTest returns how long its tests take.
func NewFailovers(s *subject.Subject, usualTest func() time.Duration) *Failovers {
	return &Failovers{subject: s, usualTest: usualTest}
}

// Next returns the longest test that fits into the share of the source, if the system supports it.
func (s *Failovers) Next() (*trial.Test, error) {
	if s.running > 0 || s.subject.OnlyRules != nil || !s.subject.HasScripts() || s.subject.System.ServeWithin == 0 {
		return nil, nil
	}
	rule, cycles := rules.FewFailovers, 1
	if s.cycles >= shortTests && s.fits(rules.CyclesOfManyFailovers) {
		rule, cycles = rules.ManyFailovers, rules.CyclesOfManyFailovers
	}
	if !s.fits(cycles) || !s.subject.SupportOfRule(rule).Works {
		return nil, nil
	}
	t, support := s.subject.ScriptTest(rule, s.subject.NextScriptSeed())
	if !support.Works {
		return nil, nil
	}
	// The script ends by itself, so the limit only has to leave each cycle the time of a whole script.
	t.Plan.TimeLimit *= time.Duration(cycles)
	if !s.subject.Set[plankey.LinkDelay] {
		t.Plan.LinkDelay = s.linkDelay(t.Faults.Script.Election)
	}
	s.running = cycles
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

// fits reports whether a test with a number of cycles is likely to end within the share and the budget.
func (s *Failovers) fits(cycles int) bool {
	expected := firstTestInTests * s.usualTest()
	if s.cycles > 0 {
		expected = s.spent / time.Duration(s.cycles) * time.Duration(cycles)
	}
	share := s.subject.Budget / earlyShare
	if s.cycles*rules.FailoversPerCycle >= wantedElections {
		share = time.Since(s.subject.Started) / lateShare
	}
	return s.spent+expected <= share && expected <= s.subject.Left()
}

// Observe adds the time and the elections of a test to those of the source.
func (s *Failovers) Observe(o *trial.Outcome) Use {
	s.cycles += s.running
	s.running = 0
	s.spent += o.Took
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
