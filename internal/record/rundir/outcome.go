package rundir

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"github.com/capsize-raft/capsize/histories"
)

// Outcome is what a repetition in virtual time is compared with.
type Outcome struct {
	// History is a checksum of the events.
	History string `yaml:"history"`
	// Kind is the kind of the violation, and is empty if there is none.
	Kind string `yaml:"violation,omitempty"`
	// Go is the release of Go that has built the simulator, and is empty if that is not known.
	Go string `yaml:"go,omitempty"`
}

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
