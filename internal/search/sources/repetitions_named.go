package sources

import (
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// named repeats the script that the user has named.
type named struct{ *Repetitions }

// Named returns the source of a search whose tests all play the script of its subject.
func (s *Repetitions) Named() Source { return named{s} }

// Next returns an error if the system does not support the script.
func (n named) Next() (*trial.Test, error) {
	rule, _ := rules.Named(n.subject.Script) // The search has refused an unknown name.
	seed := n.subject.NextScriptSeed()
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
