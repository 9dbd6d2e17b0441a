package command

import (
	"fmt"

	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/findings/known"
)

// Known describes findings that are known already. They are counted, but are no violations.
type Known struct {
	// Kind is the kind of the finding, as in verdict.json: crash or stale-read, for example. The kind outage
	// includes every finding that something did not happen in time, and the kind any, which needs Log, all findings
	// from that line on.
	Kind string `yaml:"kind"`
	// Match is a regular expression for a part of the finding: the output of a node from the cause of its crash on, or
	// the title and the explanation of another violation. Only the latter may do without it.
	Match string `yaml:"match,omitempty"`
	// Note is shown with the count, such as the number of an issue.
	Note string `yaml:"note,omitempty"`
	// Rule restricts the entry to the script of one rule of Raft, such as vote-for-newer-log.
	Rule string `yaml:"rule,omitempty"`
	// Fault restricts the entry to runs in which this fault takes effect, or with "none" to runs without faults.
	Fault string `yaml:"fault,omitempty"`
	// Log restricts the entry to runs in which this regular expression matches in the log of a node.
	Log string `yaml:"log,omitempty"`
	// Name is shown instead of the other keys, such as the name of a bug with a long pattern.
	Name string `yaml:"name,omitempty"`
	// Cause restricts the entry to one of the open bugs that Capsize recognizes, such as hashicorp-raft-697.
	Cause string `yaml:"cause,omitempty"`
}

// checkKnown validates the entries, and removes those with an empty condition.
func (s *Spec) checkKnown() error {
	for i, entry := range s.Known {
		if err := known.Entry(entry).Validate(); err != nil {
			return fmt.Errorf("known[%d].%w", i, err)
		}
	}
	if s.root != nil {
		var written known.List
		for _, entry := range s.Known {
			written = append(written, known.Entry(entry))
		}
		kept := written.WithoutEmptyConditions(yamlfile.ValueOf(s.root, "known"))
		s.Known = nil
		for _, entry := range kept {
			s.Known = append(s.Known, Known(entry))
		}
	}
	positions := make(map[string]int)
	for i, entry := range s.Known {
		text := known.Entry(entry).String()
		if first, isRepeated := positions[text]; isRepeated {
			return fmt.Errorf("known[%d]: it repeats known[%d]", i, first)
		}
		positions[text] = i
	}
	return nil
}
