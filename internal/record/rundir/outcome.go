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
	// Go is the release of Go that has built the simulator, and is empty if that is not known.
	Go string
}

// These texts begin the two comments of a plan.
const (
	outcomeMark = "# history and violation: "
	goMark      = "# simulator built with: "
)

// OutcomeOf returns the outcome of a run.
func OutcomeOf(events []histories.Event, j *Judgement, f *Facts) Outcome {
	sum := sha256.New()
	_ = json.NewEncoder(sum).Encode(events) // they were read from JSON
	outcome := Outcome{History: fmt.Sprintf("%.16x", sum.Sum(nil)), Go: f.SimulatorGo()}
	if j.Status == StatusInvalid {
		outcome.Kind = j.Kind
	}
	return outcome
}

// Comment returns the lines that [OutcomeInPlan] reads.
func (o Outcome) Comment() string {
	comment := fmt.Sprintf("%s%s %+q\n", outcomeMark, o.History, o.Kind)
	if o.Go != "" {
		comment += fmt.Sprintf("%s%+q\n", goMark, o.Go)
	}
	return comment
}

// OutcomeInPlan returns the outcome that a plan has as a comment, and whether there is one.
func OutcomeInPlan(plan string) (o Outcome, found bool) {
	text, _ := yamlfile.Read(plan) // a plan that cannot be read has none
	for line := range strings.Lines(string(text)) {
		if found {
			_, _ = fmt.Sscanf(line, goMark+"%q", &o.Go) // Any other line leaves the field as it is.
			continue
		}
		_, err := fmt.Sscanf(line, outcomeMark+"%s %q", &o.History, &o.Kind)
		found = err == nil
	}
	if !found {
		return Outcome{}, false
	}
	return o, true
}
