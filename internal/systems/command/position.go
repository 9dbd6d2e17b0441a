package command

import (
	"fmt"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// withLine adds its line to a mistake whose text begins with a key of the file, such as client.get.answers[1]. A
// saved copy, which a simulator gets too, has other lines than the user's file, so there the key must suffice.
func (s *Spec) withLine(err error) error {
	if err == nil {
		return nil
	}
	if line := s.lineOf(err.Error()); line > 0 && !isSavedCopy(s.root) {
		return fmt.Errorf("line %d: %w", line, err)
	}
	return err
}

// lineOf returns the line of the innermost key at the beginning of a text that the file has, and 0 if there is none.
func (s *Spec) lineOf(text string) (line int) {
	for node := s.root; node != nil; {
		var at int
		node, at, text = descend(node, text)
		if at > 0 {
			line = at
		}
	}
	return line
}

// descend follows the first key or index of a path. It returns the value, its line and the rest of the path, or nil.
func descend(node *yaml.Node, path string) (value *yaml.Node, line int, rest string) {
	if node.Kind == yaml.SequenceNode {
		digits, rest, _ := strings.Cut(strings.TrimPrefix(path, "["), "]")
		i, err := strconv.Atoi(digits)
		if err != nil || i < 0 || i >= len(node.Content) {
			return nil, 0, ""
		}
		return node.Content[i], node.Content[i].Line, rest
	}
	path = strings.TrimLeft(path, `.: "`)
	var longest *yaml.Node // a name may have dots
	for pairs := node.Content; len(pairs) >= 2; pairs = pairs[2:] {
		after, isPrefix := strings.CutPrefix(path, pairs[0].Value)
		isWhole := isPrefix && after != "" && strings.ContainsAny(after[:1], `.:[,"`)
		if isWhole && (longest == nil || len(pairs[0].Value) > len(longest.Value)) {
			longest, value, line, rest = pairs[0], pairs[1], pairs[0].Line, after
		}
	}
	return value, line, rest
}
