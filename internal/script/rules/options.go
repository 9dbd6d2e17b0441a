package rules

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/internal/script/stages"
)

// Sequel is a further round of a rule, which a test plays only if its schedule names it as an option. This lets a
// sequel need faults that the rule itself does not, and leaves the moves of tests that were saved without it unchanged.
type Sequel struct {
	stages.Option
	// Outline tells a user in complete sentences what happens in the round.
	Outline string
	// Promise is what a system file must list under the key "survives" for this round to be played, or "".
	Promise string
	// script plays one attempt of the round.
	script func(*moves.Player)
	// rounds is how many rounds the script has. The default is one.
	rounds int
}

// allOptions returns the options of the rule's cell if it has one, and otherwise its own and those of its sequels.
func (r Rule) allOptions() []stages.Option {
	if r.Cell != nil {
		return r.Cell.AllOptions()
	}
	return append(lists.Map(r.Sequels, func(s Sequel) stages.Option { return s.Option }), r.Optional...)
}

// Options returns the names of the optional parts of the script.
func (r Rule) Options() []string {
	return lists.Map(r.allOptions(), func(o stages.Option) string { return o.Name })
}

// With returns a copy of the rule that uses the named [Rule.Options]. The copy needs their faults too, and plays each
// chosen sequel as a further round after the rule's own rounds.
func (r Rule) With(options []string) Rule {
	r.faults = slices.Clone(r.faults) // The appends below must not write to the array of the original rule.
	for _, o := range r.allOptions() {
		// Every script has partitions.
		if slices.Contains(options, o.Name) && !o.Fault.Is(moves.Partition) {
			r.faults = append(r.faults, o.Fault)
		}
	}
	rounds := slices.Repeat([]func(*moves.Player){r.Script}, r.roundCount())
	for _, sequel := range r.Sequels {
		if slices.Contains(options, sequel.Name) {
			for range max(sequel.rounds, 1) {
				rounds = append(rounds, sequel.script)
			}
		}
	}
	r.Rounds = len(rounds)
	r.Script = func(s *moves.Player) { rounds[s.Round](s) }
	return r
}
