package sources

// This file has the source that plays the rules of Raft again. The checklist plays each rule once, mostly with
// the default settings. Some bugs need other settings, or other habits, which are the settings that choose among
// correct implementations, such as the way to confirm reads.

import (
	"math/rand/v2"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// randomStream selects the stream of random numbers from which this source draws for a seed. Its value is arbitrary,
// but changing it gives every seed another test.
const randomStream = 100

// Repetitions repeats the rules that have held. It skips the others, because a rule that has failed has shown
// its finding already, and one that was not reached probably does not suit the system.
type Repetitions struct {
	subject *subject.Subject
	// offers has one offer for each of those rules.
	offers []Offer
}

// NewRepetitions returns a source that has no rule yet.
func NewRepetitions(s *subject.Subject) *Repetitions { return &Repetitions{subject: s} }

// AddIfHeld adds a rule to the ones that are repeated, if its result in the checklist says that it has held.
func (s *Repetitions) AddIfHeld(rule rules.Rule, result results.RuleResult) {
	if result == results.RuleHeld {
		s.offers = append(s.offers, OfScript(rule, LikelyWorth, func() (*trial.Test, error) {
			return s.testOf(rule, s.subject.NextScriptSeed(rule.Name)), nil
		}))
	}
}

// Offers implements [Source]. The first test of each rule has already lowered its worth.
func (s *Repetitions) Offers() []Offer { return s.offers }

// testOf draws the settings and the habits for a test of a script. It returns nil if the system does not support it.
func (s *Repetitions) testOf(rule rules.Rule, seed uint64) *trial.Test {
	random := rand.New(rand.NewPCG(seed, randomStream))
	// ScriptTest makes snapshots frequent and messages small if the rule says that it needs that. This copy of the rule
	// asks for each of the two in half of the tests, even if the original does not.
	rule.Snapshots = rule.Snapshots || random.IntN(2) == 0
	rule.Batches = rule.Batches || random.IntN(2) == 0
	t, support := s.subject.ScriptTest(rule, seed)
	if !support.Works {
		return nil
	}
	t.Plan.Settings = append(t.Plan.Settings, s.subject.System.DrawHabits(seed)...)
	return &t
}

// Observe only says whether the test counts. It does not update the checklist, because the search does that at its end
// for the tests that have failed.
func (s *Repetitions) Observe(o *trial.Outcome) Use { return CountIfTested(o) }

// named repeats the script that the user has named.
type named struct{ *Repetitions }

// Named returns the source of a search whose tests all play the script of its subject.
func (s *Repetitions) Named() Source { return named{s} }

func (n named) Offers() []Offer { return Only(n.next) }

// next returns an error if the system does not support the script.
func (n named) next() (*trial.Test, error) {
	rule, _ := rules.Named(n.subject.Script) // The search has refused an unknown name.
	seed := n.subject.NextScriptSeed(rule.Name)
	plain, support := n.subject.ScriptTest(rule, seed)
	if !support.Works {
		return nil, &plans.UsageError{Reason: "the script " + rule.Name + " cannot run: " + support.Why}
	}
	if varied := n.testOf(rule, seed); varied != nil {
		return varied, nil
	}
	return &plain, nil
}

// Observe counts a test that has missed its situation too, so that a search of such tests is undecided.
func (named) Observe(*trial.Outcome) Use { return Count }
