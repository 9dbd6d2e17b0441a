package schedule

import (
	"slices"
	"time"
)

// Script replaces the steps, and the operations of the workload, by the script of a rule of Raft.
type Script struct {
	// Rule is the name of the script: see docs/rules.md.
	Rule string `yaml:"rule"`
	// Election is roughly how long the system takes to replace a leader. The script uses this as its unit of time. The
	// default is a second.
	Election time.Duration `yaml:"election,omitempty"`
	// Resets is true if the script may reset connections, which loses the data that waits on a cut link.
	Resets bool `yaml:"resets,omitempty"`
	// May lists the further rounds and optional faults that the script may use.
	May []string `yaml:"may,omitempty,flow"`
	// Faults has a step for each kind of fault that the script may inject. A run derives them from the rule.
	Faults []Step `yaml:"-"`
}

// HasFaults reports whether the schedule has steps or a script.
func (s Schedule) HasFaults() bool { return len(s.Steps) > 0 || s.Script != nil }

// PossibleSteps returns the steps, and one for each kind of fault of the script, so that a cluster can prepare for
// them.
func (s Schedule) PossibleSteps() []Step {
	if s.Script == nil {
		return s.Steps
	}
	return slices.Concat(s.Steps, s.Script.Faults)
}

func (s Schedule) validateScript() *Error {
	switch script := s.Script; {
	case script == nil:
	case len(s.Steps) > 0 || len(s.Random) > 0:
		return &Error{Key: "script", Value: script.Rule, Allowed: "no script beside steps or draw, because it has its own"}
	case script.Election != 0 && (script.Election < time.Millisecond || script.Election > time.Hour):
		return &Error{Key: "script.election", Value: script.Election.String(), Allowed: "1ms to 1h, such as 400ms"}
	}
	return nil
}
