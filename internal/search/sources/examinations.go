package sources

// This file has the source of the tests that examine a node right after a procedure or a disk error, before a
// write or a restart can repair it.

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// urgent names the scripts that even a short search plays. They have each kind of procedure once, and a
// full disk at each kind of write.
var urgent = []string{
	"examine.install-snapshot",
	"examine.append.full-disk",
	"examine.truncate",
	"examine.take-snapshot",
	"examine.install-snapshot.restart",
	"examine.propose.full-disk",
	"examine.vote.full-disk",
	"examine.append.restart",
	"examine.take-snapshot.full-disk",
	"examine.install-snapshot.full-disk",
	"examine.remove-member",
	"examine.add-member",
	"examine.transfer",
	"examine.restore",
}

// Examinations offers each examination.
type Examinations struct {
	subject *subject.Subject
	// table has a line for each of [rules.Examinations], or none in a search without scripts.
	table results.Stages
	// byName has the examinations that this shard can play, and offers has one offer for each.
	byName map[string]*script
	offers []Offer
}

// A script is an examination with its line in the table.
type script struct {
	rules.Rule
	line *results.Interruption
	// begun counts its tests.
	begun int
}

// NewExaminations returns the source of a calibrated search. A shard has only some of the scripts.
func NewExaminations(of *subject.Subject) *Examinations {
	s := &Examinations{subject: of, byName: make(map[string]*script)}
	if of.OnlyRules != nil || !of.HasScripts() {
		return s
	}
	all := rules.Examinations()
	s.table = make(results.Stages, len(all))
	for i, e := range all {
		line := &s.table[i]
		*line = results.Interruption{Procedure: e.Procedure, Stage: "examined", By: e.Fault, Why: of.WhyUntestable(e.Rule)}
		// The shards are numbered from 1, and take the scripts in turn.
		if line.Why != "" || i%of.Shards != of.Shard-1 {
			continue
		}
		played := &script{Rule: e.Rule, line: line}
		s.byName[e.Rule.Name] = played
		worth := float64(OrdinaryWorth)
		if slices.Contains(urgent, e.Rule.Name) {
			worth = LikelyWorth
		}
		offer := OfScript(e.Rule, worth, func() (*trial.Test, error) { return s.testOf(played) })
		offer.Shared = append(offer.Shared, e.Procedure, "examined")
		s.offers = append(s.offers, offer)
	}
	return s
}

// Offers implements [Source].
func (s *Examinations) Offers() []Offer { return s.offers }

// testOf returns the next test of a script. After the first one it draws habits, and in every second one it elects the
// node by cuts even if the system can transfer its leadership.
func (s *Examinations) testOf(played *script) (*trial.Test, error) {
	pass, rule := played.begun, played.Rule
	played.begun++
	if pass%2 == 1 {
		rule.Optional = nil
	}
	seed := s.subject.NextScriptSeed(rule.Name)
	t, support := s.subject.ScriptTest(rule, seed)
	if !support.Works {
		return nil, nil
	}
	if pass > 0 {
		t.Plan.Settings = append(t.Plan.Settings, s.subject.System.DrawHabits(seed)...)
	}
	return &t, nil
}

// Observe counts a test in the line of its script.
func (s *Examinations) Observe(o *trial.Outcome) Use {
	played := s.byName[o.Rule()]
	played.line.Add(InterruptionOf(played.Rule, o))
	if !o.Interrupted {
		s.subject.Rotation.MarkTried(played.Name)
	}
	return CountIfTested(o)
}

// Report adds the table of the examinations, in which an untried one has no test.
func (s *Examinations) Report(result *results.Exploration) { result.Examinations = s.table }
