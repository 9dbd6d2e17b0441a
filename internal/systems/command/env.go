package command

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v4"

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
	d.spec.skipped = checkWritten(root.Node)
	holders := append([]*yaml.Node{root.Node}, yamlfile.ValueOf(root.Node, "releases").Content...)
	for _, holder := range holders {
		if files := yamlfile.ValueOf(holder, "files"); !files.IsZero() {
			if err := readModes(files, !yamlfile.ValueOf(root.Node, "copy-of").IsZero()); err != nil {
				return err
			}
		}
		if env := yamlfile.ValueOf(holder, "env"); env.Kind == yaml.MappingNode {
			if err := replaceByList(env); err != nil {
				return err
			}
		}
	}
	if err := d.spec.takeKeepOfAcquire(root.Node); err != nil {
		return err
	}
	replaceDays(root.Node)
	d.spec.root = root.Node
	return decode(d.spec)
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
