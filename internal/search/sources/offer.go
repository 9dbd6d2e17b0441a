package sources

import (
	"math"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// An Offer is a test that a source could make. It states what the test aims at, and what it is likely to cost.
type Offer struct {
	// Situation names what the test aims at, such as the situation of a rule. Offers with the same name share their
	// count of tests and their measured cost.
	Situation string
	// Worth says how likely the first test of the situation is to find a bug. It is 1 for an ordinary cell.
	Worth float64
	// Variety is about how many different tests the situation has, so that many of them are nearly worth as much as the
	// first. It is 0 for a script, whose further tests only vary the first one.
	Variety float64
	// Shared names the broader situations that the test has in common with other offers, such as its procedure and its
	// faults.
	Shared []string
	// Elections estimates the duration of the test in election times. It must be positive.
	Elections float64
	// IgnoresBudget is true if the test may begin however little of the budget is left, because it shortens itself or
	// may outlast the budget.
	IgnoresBudget bool
	// Make returns the test, or nil if it turns out to be impossible. An error ends the search.
	Make func() (*trial.Test, error)
}

// These are the worths of the kinds of scripts. Among the planted bugs, the likely cells find as many as the rules.
const (
	// OrdinaryWorth is for a script that is generated from a table.
	OrdinaryWorth = 1
	// LikelyWorth is for a rule, and for a generated script if public reports have bugs in its situation.
	LikelyWorth = 6
)

// A script takes about startElections for its cluster and its checks, and roundElections for each round.
const startElections, roundElections = 3, 3

// OfScript returns the offer of a script that is written or generated for one situation. Further rounds add to its
// worth, but less than the first one, because they resemble it.
func OfScript(rule rules.Rule, worth float64, makeTest func() (*trial.Test, error)) Offer {
	rounds := float64(max(rule.Rounds, 1))
	shared := lists.Map(rule.Faults(), func(step schedule.Step) string { return step.Fault })
	return Offer{
		Situation: rule.Name,
		Worth:     worth * math.Sqrt(rounds),
		Shared:    lists.Union(nil, shared),
		Elections: startElections + roundElections*rounds*float64(max(rule.Repeats, 1)),
		Make:      makeTest,
	}
}

// Only returns the offers of a source that replaces all others, so that there is nothing to choose.
func Only(next func() (*trial.Test, error)) []Offer {
	return []Offer{{Worth: 1, Elections: 1, IgnoresBudget: true, Make: next}}
}
