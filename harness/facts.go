package harness

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/reports"
)

// Facts is run.json: what the harness observed during the run. It is written when the run starts and
// again when it ends, so that a run whose checker was killed is recognized.
type Facts struct {
	ID      string    `json:"id"`
	Started time.Time `json:"started"`
	Ended   time.Time `json:"ended,omitzero"` // zero: the checker was killed
	Nodes   []string  `json:"nodes"`
	Version string    `json:"version"`           // of Capsize
	Release string    `json:"release,omitempty"` // of the system, as its program reports it
	// Job is the CI job that made the run.
	Job reports.Job `json:"job,omitzero"`
	// Environment describes the machine of the checker. Runs of earlier versions do not have it.
	Environment Environment `json:"environment,omitzero"`
	Problems    []string    `json:"problems,omitempty"` // failures of the harness, not of the system
	Notes       []string    `json:"notes,omitempty"`    // for readers of the report
	Planned     int         `json:"planned"`            // faults in the schedule
	States      bool        `json:"states,omitempty"`   // nodes report their state
	Virtual     bool        `json:"virtual,omitempty"`  // the run was simulated in virtual time
	// SharedClock: the times in all traces are of one clock, which was not set until Ended.
	SharedClock bool `json:"sharedClock,omitempty"`
	// LinksUnused: no node connected to another through a link, so partitions had no effect.
	LinksUnused bool `json:"unlinked,omitempty"`
	// LeaderUnreported: no status, trace or log says which node leads a term.
	LeaderUnreported bool `json:"untold,omitempty"`
	Interrupted      bool `json:"stopped,omitempty"` // Ctrl-C or SIGTERM ended the run early
	// LeaderLine matches the log line of a node that becomes leader; the first group is the term. Empty: the
	// system logs none.
	LeaderLine string `json:"leaderLine,omitempty"`
	// Command repeats the run. Empty: the plan does, with "checker run".
	Command string `json:"command,omitempty"`
	// Alarm is the violation that the live check found; it ended the run.
	Alarm *checkers.Alarm `json:"alarm,omitempty"`
}

// Save writes the facts to the run directory.
func (f Facts) Save(d Directory) error {
	data, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return fmt.Errorf("save %s: %w", d.Facts(), err)
	}
	return WriteFile(d.Facts(), append(data, '\n'))
}

// LoadFacts reads the facts of a run directory.
func LoadFacts(d Directory) (Facts, error) {
	var f Facts
	data, err := os.ReadFile(d.Facts())
	if errors.Is(err, fs.ErrNotExist) {
		return f, fmt.Errorf("%s is not a run directory: it has no run.json", d)
	}
	if err != nil {
		return f, err
	}
	if err := json.Unmarshal(data, &f); err != nil {
		return f, fmt.Errorf("read %s: %w", d.Facts(), err)
	}
	return f, nil
}
