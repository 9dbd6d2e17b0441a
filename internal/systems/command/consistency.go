package command

import "go.yaml.in/yaml/v4"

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
