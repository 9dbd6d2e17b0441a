package sources

// This file has the source of the tests that examine a node right after a procedure or a disk error, before a
// write or a restart can repair it.

import (
	"cmp"
	"slices"

	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// urgent names the scripts that even a short search plays, in their order. They have each kind of procedure once, and a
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

// Examinations plays the examinations in turn.
type Examinations struct {
	subject *subject.Subject
	// table has a line for each of [rules.Examinations], or none in a search without scripts.
	table results.Stages
	// scripts has the examinations that this shard can play, in their order.
	scripts []script
	// begun counts the tests that Next has returned.
	begun int
}

// A script is an examination with its line in the table.
type script struct {
	rules.Rule
	line *results.Interruption
}

// rank returns the position of the script among the urgent ones, which all others follow.
func (s script) rank() int {
	if at := slices.Index(urgent, s.Name); at >= 0 {
		return at
	}
	return len(urgent)
}

// NewExaminations returns the source of a calibrated search. A shard has only some of the scripts. In a series of
// searches, those that have waited longest come first.
func NewExaminations(of *subject.Subject) *Examinations {
	s := &Examinations{subject: of}
	if of.OnlyRules != nil || !of.HasScripts() {
		return s
	}
	all := rules.Examinations()
	s.table = make(results.Stages, len(all))
	for i, e := range all {
		line := &s.table[i]
		*line = results.Interruption{Procedure: e.Procedure, Stage: "examined", By: e.Fault, Why: of.WhyUntestable(e.Rule)}
		// The shards are numbered from 1, and take the scripts in turn.
		if line.Why == "" && i%of.Shards == of.Shard-1 {
			s.scripts = append(s.scripts, script{Rule: e.Rule, line: line})
		}
	}
	slices.SortStableFunc(s.scripts, func(a, b script) int {
		return cmp.Or(of.Rotation.LastTried(a.Name)-of.Rotation.LastTried(b.Name), a.rank()-b.rank())
	})
	return s
}

// IsUrgent reports whether the next script is one that even a short search is to play, and has had no test yet.
func (s *Examinations) IsUrgent() bool {
	return s.begun < len(s.scripts) && s.scripts[s.begun].rank() < len(urgent)
}

// Next returns the test of the next script. After the first pass through the scripts it draws habits, and in every
// second pass it elects the node by cuts even if the system can transfer its leadership.
func (s *Examinations) Next() (*trial.Test, error) {
	if len(s.scripts) == 0 {
		return nil, nil
	}
	pass := s.begun / len(s.scripts)
	rule := s.scripts[s.begun%len(s.scripts)].Rule
	s.begun++
	if pass%2 == 1 {
		rule.Optional = nil
	}
	seed := s.subject.NextScriptSeed()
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
	// This source has made the test, so the index is never negative.
	played := s.scripts[slices.IndexFunc(s.scripts, func(one script) bool { return one.Name == o.Rule() })]
	played.line.Add(InterruptionOf(played.Rule, o))
	if !o.Interrupted {
		s.subject.Rotation.MarkTried(played.Name)
	}
	return CountIfTested(o)
}

// Report adds the table of the examinations, in which an untried one has no test.
func (s *Examinations) Report(result *results.Exploration) { result.Examinations = s.table }
