package reports

import (
	"strings"
)

// hint writes how to go past a finding. Its lines are not indented, so that those in YAML can be pasted.
func (t *terminal) hint(text string) {
	if text != "" {
		t.line("\n%s\n", printable(text))
	}
}

// writeHint does the same in Markdown. The block has a fence, because indented lines would continue a list before it.
func writeHint(b *strings.Builder, text string) {
	if text != "" {
		b.WriteString("\n" + codeBlock("text", printable(text)))
	}
}
