package harness

import (
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
)

// byNode matches the problems that describe what a node did. run.json has problems as texts only.
var byNode = regexp.MustCompile(`exited unexpectedly|(does|did) not serve requests`)

// withoutConsequences separates the problems of an invalid run: those of the harness, and notes on what a faulty
// system keeps the harness from doing, such as starting a node or healing a fault.
func withoutConsequences(problems []string, history []histories.Event) (own, notes []string) {
	for _, problem := range problems {
		unhealed := slices.ContainsFunc(history, func(e histories.Event) bool {
			return e.Fault != nil && e.Fault.Phase == histories.Stuck && e.Error != "" && strings.Contains(problem, e.Error)
		})
		if unhealed || byNode.MatchString(problem) {
			notes = append(notes, "the run is incomplete: "+problem)
		} else {
			own = append(own, problem)
		}
	}
	return own, notes
}

// failedHeadline returns the headline of a run that a problem has left without a verdict. A node that does not start
// may be faulty, or have a wrong configuration.
func failedHeadline(problem string) string {
	if byNode.MatchString(problem) {
		return "A node did not work, so the system could not be tested: " + problem
	}
	return "The harness failed, so there is no verdict on the system: " + problem
}
