package mistakes

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

var template = lazy.Compile(`\{\{.*?\}\}`)

// placeholder stands for a template, and is plain text for YAML.
const placeholder = "\u2400"

// UnquotedTemplate returns an error for the first template, such as {{.Dir}}, whose braces YAML takes for its own: at
// the beginning of a value, or within [] and {}. It returns nil if there is none, or if the file has other errors of
// syntax. The parser's own error names neither the cause nor, in most cases, the line.
func UnquotedTemplate(data []byte) error {
	var document yaml.Node
	if yaml.Unmarshal(template.ReplaceAll(data, []byte(placeholder)), &document) != nil {
		return nil
	}
	if line := firstUnquoted(&document, false); line > 0 {
		return fmt.Errorf("line %d: a value with a template needs quotes here, as in '{{.Dir}}/x', because YAML takes "+
			"its braces for those of a mapping", line)
	}
	return nil
}

// firstUnquoted returns the line of the first such value in a node, or 0.
func firstUnquoted(node *yaml.Node, inBrackets bool) int {
	at := strings.Index(node.Value, placeholder)
	if node.Kind == yaml.ScalarNode && node.Style == 0 && (at == 0 || at > 0 && inBrackets) {
		return node.Line
	}
	for _, child := range node.Content {
		if line := firstUnquoted(child, inBrackets || node.Style&yaml.FlowStyle != 0); line > 0 {
			return line
		}
	}
	return 0
}
