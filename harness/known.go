package harness

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/known"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/verdict"
	"github.com/capsize-raft/capsize/mistakes"
	"github.com/capsize-raft/capsize/systems/command"
)

// knownFindings returns those of the system file.
func (p *Plan) knownFindings() known.List {
	spec, err := p.systemSpec()
	if err != nil {
		return nil // there is none, or another check reports the error
	}
	return lists.Map(spec.Known, func(entry command.Known) known.Entry { return known.Entry(entry) })
}

// checkKnownKinds rejects a known finding of a kind that no checker reports.
func (p *Plan) checkKnownKinds() error {
	for i, entry := range p.knownFindings() {
		kinds := verdict.Kinds(lists.Map(p.addedCheckers(""), checkers.Checker.Name)...)
		if slices.Contains(kinds, entry.Kind) {
			continue
		}
		advice := "copy it from the output of the finding, or from kind in its verdict.json"
		if nearest, isNear := mistakes.Nearest(entry.Kind, kinds); isNear {
			advice = "did you mean " + nearest + "?"
		}
		return fmt.Errorf("known[%d].kind: no finding has the kind %q; %s", i, entry.Kind, advice)
	}
	return nil
}
