package rundir

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// This file upgrades what earlier releases wrote. They recorded as sentences what is typed data today, so this is the
// only place where a sentence of Capsize is matched. The patterns describe released files and must not follow later
// changes of the wording.

// upgrade adds the typed fields that the directory of an earlier release lacks.
func (r *Run) upgrade() {
	if len(r.Facts.Failures) != len(r.Facts.Problems) {
		r.Facts.Failures = nil
		for _, text := range r.Facts.Problems {
			r.Facts.Failures = append(r.Facts.Failures, upgradeProblem(text, r.History.Events))
		}
	}
}

// nodeProblemPattern matches a problem that describes what a node did. The group is the node, if it is named.
var nodeProblemPattern = regexp.MustCompile(`(?:\b(n\d+) )?(?:exited unexpectedly|(?:does|did) not serve requests)`)

// upgradeProblem infers the kind and the node of a problem from its text.
func upgradeProblem(text string, history []histories.Event) Problem {
	for _, loss := range checkers.Losses(history) {
		if why, named := strings.CutPrefix(text, loss.Node+": "); named && strings.HasPrefix(why, loss.Why) {
			return Problem{Kind: HostLost, Node: loss.Node, Text: why}
		}
	}
	if matches := nodeProblemPattern.FindAllStringSubmatch(text, 2); matches != nil {
		return Problem{Kind: NodeFailed, Node: cmp.Or(matches[0][1], matches[len(matches)-1][1]), Text: text}
	}
	if slices.ContainsFunc(history, func(e histories.Event) bool {
		return e.Fault != nil && e.Fault.Phase == histories.Stuck && e.Error != "" && strings.Contains(text, e.Error)
	}) {
		return Problem{Kind: NemesisFailed, Text: text}
	}
	return Problem{Kind: HarnessFailed, Text: text}
}
