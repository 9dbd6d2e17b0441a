package tally

import (
	"fmt"
	"math"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/results"
)

const (
	// The verdict names the depth of a search that has left more than this share of the applicable rules untried.
	maxUntriedShare = 0.1
	// testsPerRule is the time that a search needs for each further rule, in average tests. Other tests run between the
	// scripts, and the short scripts come first.
	testsPerRule = 4
)

// depthOf returns a clause for the headline of a valid search, which warns that the search has tested only a few of the
// rules. It returns "" if the search has tested most of them.
func depthOf(e *results.Exploration) string {
	if e.RulesLeftOut > 0 {
		return fmt.Sprintf(", but 0 of %s were tested; checker rules tries them",
			words.Plural(e.RulesLeftOut, "applicable rule"))
	}
	applicable := len(e.Rules) - e.Rules.Count(results.RuleNotApplicable)
	held := e.Rules.Count(results.RuleHeld)
	untried := len(lists.Filter(e.Rules, func(r results.Rule) bool { return r.NotTried }))
	clause := fmt.Sprintf(", but only %d of %s were tested", held, words.Plural(applicable, "applicable rule"))
	switch {
	case float64(untried) > maxUntriedShare*float64(applicable):
		return fmt.Sprintf("%s; --budget %.0fm should try them all", clause, math.Ceil(budgetFor(e, untried).Minutes()))
	case 2*held < applicable:
		// The scripts have run, so more time would not help.
		return clause + "; checker rules says why"
	}
	return ""
}

// budgetFor estimates the budget with which a search at the same pace would also try the given number of further rules.
// It is at least twice the time of this search.
func budgetFor(e *results.Exploration, untried int) time.Duration {
	spent := max(e.Budget, e.Spent)
	perTest := spent / time.Duration(max(1, e.Tests))
	return spent + max(spent, perTest*time.Duration(testsPerRule*untried))
}
