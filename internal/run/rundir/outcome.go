package rundir

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// Outcome is what a repetition in virtual time is compared with. The plan in a report has it as a comment, because that
// plan travels without its run directory.
type Outcome struct {
	// History is a checksum of the events.
	History string
	// Kind is the kind of the violation, and is empty if there is none.
	Kind string
}

const outcomeMark = "# history and violation: "

// OutcomeOf returns the outcome of a run.
func OutcomeOf(events []histories.Event, j *Judgement) Outcome {
	sum := sha256.New()
	_ = json.NewEncoder(sum).Encode(events) // they were read from JSON
	outcome := Outcome{History: fmt.Sprintf("%.16x", sum.Sum(nil))}
	if j.Status == StatusInvalid {
		outcome.Kind = j.Kind
	}
	return outcome
}

// Comment returns the line that [OutcomeInPlan] reads.
func (o Outcome) Comment() string { return fmt.Sprintf("%s%s %+q\n", outcomeMark, o.History, o.Kind) }

// OutcomeInPlan returns the outcome that a plan has as a comment, and whether there is one.
func OutcomeInPlan(plan string) (o Outcome, found bool) {
	text, _ := yamlfile.Read(plan) // a plan that cannot be read has none
	for line := range strings.Lines(string(text)) {
		if _, err := fmt.Sscanf(line, outcomeMark+"%s %q", &o.History, &o.Kind); err == nil {
			return o, true
		}
	}
	return Outcome{}, false
}
