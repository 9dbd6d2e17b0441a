package command

import (
	"fmt"

	"go.yaml.in/yaml/v3"

	"github.com/capsize-raft/capsize/checkers/consistency"
)

// Models are the names of consistency models. A file may have a single name instead of a list.
type Models []string

// UnmarshalYAML accepts a name or a list.
func (m *Models) UnmarshalYAML(node *yaml.Node) error {
	if node.Kind == yaml.ScalarNode {
		*m = Models{node.Value}
		return nil
	}
	return node.Decode((*[]string)(m))
}

// compileConsistency validates the models, and replaces their synonyms.
func (s *Spec) compileConsistency() error {
	for i, name := range s.Consistency {
		model, err := consistency.Parse(name)
		if err != nil {
			return err
		}
		if model == "" {
			return fmt.Errorf("consistency: want the name of a model, such as %s", consistency.Sequential)
		}
		s.Consistency[i] = string(model)
	}
	return nil
}
