package yamlfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// IsNull reports whether a file has left out a value, or has written it as ~ or null.
func IsNull(node *yaml.Node) bool { return node.Kind == yaml.ScalarNode && node.ShortTag() == "!!null" }

// mayLackValue is the only key that needs no value. A user leaves it so by removing the last known finding, which
// cannot hide a violation.
const mayLackValue = "known"

// CheckValues returns an error for the first part below a node that the decoder would skip: an empty item of a list, a
// key without a value, or a key that occurs twice. A key may have the word null, which asks for its default.
func CheckValues(node *yaml.Node) error {
	err := cmp.Or(checkItems(node), checkKeys(node))
	for i := 0; err == nil && i < len(node.Content); i++ {
		err = CheckValues(node.Content[i])
	}
	return err
}

func checkItems(list *yaml.Node) error {
	if list.Kind != yaml.SequenceNode {
		return nil
	}
	at := slices.IndexFunc(list.Content, IsNull)
	if at < 0 {
		return nil
	}
	return fmt.Errorf("line %d: an item of the list is empty: remove it, or put it in quotes if it is null or has a #",
		list.Content[at].Line)
}

func checkKeys(mapping *yaml.Node) error {
	lines := make(map[string]int)
	for pairs := mapping.Content; mapping.Kind == yaml.MappingNode && len(pairs) >= 2; pairs = pairs[2:] {
		key, value := pairs[0], pairs[1]
		if key.Kind != yaml.ScalarNode {
			continue // It is a template without quotes, which the decoder refuses.
		}
		if first, isRepeated := lines[key.Value]; isRepeated {
			return fmt.Errorf("line %d: the key %s occurs twice, first in line %d: remove one", key.Line, key.Value, first)
		}
		lines[key.Value] = key.Line
		if IsNull(value) && value.Value == "" && key.Value != mayLackValue {
			return emptyValue(key.Line, key.Value)
		}
	}
	return nil
}

// joinedSyntax matches a value in which a non-breaking space stands where YAML needs an ordinary one.
var joinedSyntax = lazy.Compile(`^(-|[\w-]+:)?\x{A0}`)

// checkSpaces refuses an indentation, a key or an item that has become part of a value, because the text is still
// valid YAML, but has another meaning than it appears to have.
func checkSpaces(node *yaml.Node) error {
	if node.Kind == yaml.ScalarNode && node.Style == 0 && joinedSyntax.MatchString(node.Value) {
		return fmt.Errorf("line %d has a non-breaking space (U+00A0): replace it by an ordinary one", node.Line)
	}
	for _, child := range node.Content {
		if err := checkSpaces(child); err != nil {
			return err
		}
	}
	return nil
}

// conditions are the keys that narrow an item of a list, such as a rule for an answer, a known finding or a step.
var conditions = []string{"if", "match", "status", "when", "until", "log", "rule", "fault", "cause"}

// CheckConditions returns an error for the first item of a list below a node that has an empty condition, because the
// item would apply without it.
func CheckConditions(node *yaml.Node) error {
	for _, child := range node.Content {
		isItem := node.Kind == yaml.SequenceNode && child.Kind == yaml.MappingNode
		for pairs := child.Content; isItem && len(pairs) >= 2; pairs = pairs[2:] {
			if slices.Contains(conditions, pairs[0].Value) && isEmptyCondition(pairs[1]) {
				return emptyValue(pairs[0].Line, pairs[0].Value)
			}
		}
		if err := CheckConditions(child); err != nil {
			return err
		}
	}
	return nil
}

// isEmptyCondition reports whether a value is null, "" or {}, or has such a part, as {log: ""} does.
func isEmptyCondition(value *yaml.Node) bool {
	isEmptyText := value.Kind == yaml.ScalarNode && value.Value == ""
	return isEmpty(value) || isEmptyText || slices.ContainsFunc(value.Content, isEmptyCondition)
}

// ErrEmptyValue is within the error of a key or a condition that is empty.
var ErrEmptyValue = errors.New("remove that key, or give it a value, in quotes if it has a #")

// emptyValue returns the error of a key without a value, as in "log: #124 from the cache", which YAML reads as a
// comment.
func emptyValue(line int, key string) error {
	return fmt.Errorf("line %d: %s is empty: %w", line, key, ErrEmptyValue)
}
