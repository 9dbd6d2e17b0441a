package search

import (
	"context"
	"math/rand/v2"

	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/reports"
)

// The checklist plays each rule once, without habits and mostly with the default settings. Some bugs need other ones,
// such as another way to confirm reads, so a search repeats the rules between its drawn tests.

// startRepetition starts another test of the next rule, unless there is none or the budget would end it.
func (s *search) startRepetition(ctx context.Context) {
	if !s.hasTimeFor(ruleElections) {
		return
	}
	t, exists := s.nextRepetition()
	if !exists {
		return
	}
	s.start(func() error { return s.runAndRecord(ctx, t, s.recordIfTested) })
}

// nextRepetition draws a test of the next rule that has held in the checklist. Any other rule has shown its
// finding already, or was not reached and probably does not suit the system.
func (s *search) nextRepetition() (t test, exists bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.heldRules) == 0 {
		return test{}, false
	}
	rule := s.heldRules[0]
	s.heldRules = append(s.heldRules[1:], rule)

	seed := s.nextScriptSeed()
	random := rand.New(rand.NewPCG(seed, firstRuleSeed))
	// These fields make [scriptSettings] choose low thresholds.
	rule.Snapshots = rule.Snapshots || random.IntN(2) == 0
	rule.Batches = rule.Batches || random.IntN(2) == 0
	t, support := s.scriptTest(rule, seed)
	t.plan.Settings = append(t.plan.Settings, s.system.DrawHabits(seed)...)
	return t, support.Works
}

// repeatIfHeld notes the result of a rule in the checklist.
func (s *search) repeatIfHeld(rule rules.Rule, result reports.RuleResult) {
	if result != reports.RuleHeld {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heldRules = append(s.heldRules, rule)
}
