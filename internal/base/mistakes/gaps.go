package mistakes

// This file marks the places in a drafted YAML file that its user must fill in, and finds those that are still open.

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/words"
)

var marker = lazy.Compile(`FILL-IN\(([^()]*)\)`)

// GapMark returns the marker of a gap, which can be a value or a part of one. The argument says what is missing.
func GapMark(missing string) string {
	return "FILL-IN(" + strings.NewReplacer("(", "[", ")", "]").Replace(missing) + ")"
}

// GapsIn reports whether a text has a gap.
func GapsIn(text string) bool { return marker.MatchString(text) }

// OpenGaps describes each gap in the values of a document by its line, its key and what is missing. Comments have no
// gaps.
func OpenGaps(document *yaml.Node) []string { return openBelow(document, "") }

func openBelow(node *yaml.Node, key string) (open []string) {
	for _, found := range marker.FindAllStringSubmatch(node.Value, -1) {
		open = append(open, words.Printable(fmt.Sprintf("line %d: %s: %s", node.Line, key, found[1])))
	}
	for i, child := range node.Content {
		childKey := key
		if node.Kind == yaml.MappingNode && i%2 == 1 {
			childKey = strings.TrimPrefix(key+"."+node.Content[i-1].Value, ".")
		}
		open = append(open, openBelow(child, childKey)...)
	}
	return open
}

var example = lazy.Compile(`FILL-IN\(such as ([^()]*)\)`)

// WithExamples replaces each gap of the form FILL-IN(such as VALUE) by its value.
func WithExamples(text string) string { return example.ReplaceAllString(text, "$1") }
