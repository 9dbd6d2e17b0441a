package rules

import (
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/moves"
)

// VariedScripts returns the script of each rule with each variation that suits it. No search chooses them, but saved
// tests and schedules may name them.
var VariedScripts = sync.OnceValue(func() (scripts []Rule) {
	for _, rule := range All {
		scripts = append(scripts, rule.varied()...)
	}
	return scripts
})

// variedAttempts is how often a test plays each round of a varied script. Each attempt is changed at another move, and
// costs less than the start of a cluster.
const variedAttempts = 3

// varied returns the script of the rule with each of [moves.Variations] that suits it. They have names of their own,
// such as "late-vote+restart", and are no rules of Raft, so they never count for or against the original.
func (r Rule) varied() (scripts []Rule) {
	for i := range moves.Variations {
		variation := &moves.Variations[i]
		varied := r
		varied.Name += "+" + variation.Name
		varied.Statement = "The cluster survives the script " + r.Name + " with " + variation.Phrase
		varied.Variation = variation
		varied.Topic = ""
		varied.Section = ""
		varied.Situation = ""
		varied.Repeats = variedAttempts
		varied.isTriedOnce = true
		if variation.ChangesMembers {
			// The script's own changes of the members would take the extra node away.
			if slices.ContainsFunc(r.faults, moves.Kind.ChangesMembers) || !slices.Contains(r.Sizes(), r.Size()+1) {
				continue
			}
			varied.Sequels = lists.Filter(r.Sequels, func(s Sequel) bool { return !s.Fault.ChangesMembers() })
			varied.sizes = []int{r.Size() + 1}
		}
		scripts = append(scripts, varied)
	}
	return scripts
}
