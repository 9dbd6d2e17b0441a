package command

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// document decodes a file, in which env may be a map although the field of [Spec] is a list, and in which the
// modes of files are octal.
type document struct{ spec *Spec }

// UnmarshalYAML has the signature with a function, because only that one keeps rejecting unknown keys.
func (d document) UnmarshalYAML(decode func(any) error) error {
	var root yamlfile.Root
	if err := decode(&root); err != nil {
		return err
	}
	if err := checkFinished(root.Node); err != nil {
		return err
	}
	holders := []*yaml.Node{root.Node}
	if releases := valueOf(root.Node, "releases"); releases != nil {
		holders = append(holders, releases.Content...)
	}
	for _, holder := range holders {
		if files := valueOf(holder, "files"); files != nil {
			if err := readModes(files, valueOf(root.Node, "copy-of") != nil); err != nil {
				return err
			}
		}
		if env := valueOf(holder, "env"); env != nil && env.Kind == yaml.MappingNode {
			if err := replaceByList(env); err != nil {
				return err
			}
		}
	}
	if err := d.spec.takeKeepOfAcquire(root.Node); err != nil {
		return err
	}
	d.spec.root = root.Node
	return decode(d.spec)
}

// valueOf returns the value of a key of a map, or nil.
func valueOf(node *yaml.Node, key string) *yaml.Node {
	for i := 0; node.Kind == yaml.MappingNode && i+1 < len(node.Content); i += 2 {
		if node.Content[i].Value == key {
			return node.Content[i+1]
		}
	}
	return nil
}

// replaceByList replaces a map of environment variables by the list of NAME=value. Values stay as they were written.
func replaceByList(env *yaml.Node) error {
	list := yaml.Node{Kind: yaml.SequenceNode, Line: env.Line}
	for pairs := env.Content; len(pairs) >= 2; pairs = pairs[2:] {
		name, value := pairs[0], pairs[1]
		if name.Value == "" || strings.Contains(name.Value, "=") || value.Kind != yaml.ScalarNode {
			return fmt.Errorf("line %d: env: %q: want a name with a single value; a value that begins with {{ needs quotes",
				name.Line, name.Value)
		}
		variable := name.Value + "=" + value.Value
		list.Content = append(list.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: variable, Line: name.Line})
	}
	*env = list
	return nil
}
