package command

import (
	"fmt"

	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/findings/known"
)

// Known is an entry that accepts the findings of a known bug.
type Known struct {
	// Kind is a kind of finding, such as `stale-read`: see docs/checkers.md.
	Kind string `yaml:"kind"`
	// Match is a regular expression for the title or the explanation of the finding. For a crash or an error in a log,
	// it is required and must match the node's output. Such an entry allows no other condition.
	Match string `yaml:"match,omitempty"`
	// Note is a remark that reports show, such as the number of an issue.
	Note string `yaml:"note,omitempty"`
	// Rule restricts the entry to the script of one rule of Raft.
	Rule string `yaml:"rule,omitempty"`
	// Fault restricts the entry to runs in which this fault takes effect. The value `none` restricts it to runs without
	// faults.
	Fault string `yaml:"fault,omitempty"`
	// Log restricts the entry to runs in which this regular expression matches in the log of a node.
	Log string `yaml:"log,omitempty"`
	// Name is shown in reports instead of the other keys.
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
