package cli

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
)

// decodeConfig returns the values in the text of a configuration file. An empty file or a key without a value is an
// error, because the defaults would test something else than its author has meant.
//
// Each value keeps the text with which it is written, as the value of a flag does. YAML would read the release 2.10 as
// the number 2.1, and the mode 0644 as 420.
func decodeConfig(text []byte) (values map[string]any, err error) {
	var root yamlfile.Root
	err = yamlfile.Decode(text, &root)
	if errors.Is(err, yamlfile.ErrEmpty) {
		return nil, fmt.Errorf("%w; remove it, or write {} for the defaults", err)
	}
	if err != nil {
		return nil, err
	}
	for key, field := range plankey.Values(new(harness.Plan)) {
		if err := checkShape(key.Name, yamlfile.ValueOf(root.Node, key.Name), field); err != nil {
			return nil, err
		}
	}
	if err := keepTexts(root.Node); err != nil {
		return nil, err
	}
	err = root.Decode(&values)
	return values, err
}

// checkShape rejects a list or a map where the field of a key has a single value. Its text would be a valid pattern or
// path, but not the one that was meant.
func checkShape(key string, value *yaml.Node, field reflect.Value) error {
	isNested := func(node *yaml.Node) bool { return node.Kind == yaml.SequenceNode || node.Kind == yaml.MappingNode }
	switch field.Interface().(type) {
	case plans.KnownFindings:
	case []string:
		if value.Kind == yaml.MappingNode || slices.ContainsFunc(value.Content, isNested) {
			return fmt.Errorf("line %d: %s: want a list of single values, such as [a, b]", value.Line, key)
		}
	default:
		if isNested(value) {
			return fmt.Errorf("line %d: %s: want %s, and no list or map; a text that begins with [ or { needs quotes",
				value.Line, key, wanted(field.Interface()))
		}
	}
	return nil
}

// keepTexts marks each scalar below a node as a text, except for null. It rejects a tag, which would be lost.
func keepTexts(node *yaml.Node) error {
	tag := node.ShortTag()
	if strings.HasPrefix(tag, "!") && !strings.HasPrefix(tag, "!!") {
		return fmt.Errorf("line %d: YAML takes %s for a tag: a text that begins with ! needs quotes", node.Line, tag)
	}
	if node.Kind == yaml.ScalarNode && tag != "!!null" {
		node.Tag = "!!str"
	}
	for _, child := range node.Content {
		if err := keepTexts(child); err != nil {
			return err
		}
	}
	return nil
}
