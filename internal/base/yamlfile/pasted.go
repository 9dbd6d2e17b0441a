package yamlfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// This file names the characters that a text picks up when it is copied from a page or written in another editor. They
// are invisible or look harmless, and the parser's own error names neither them nor their line.

// pastedForms are tried in this order. A form is the cause only if the text is correct with one of its replacements.
var pastedForms = []struct {
	pattern      *lazy.Regexp
	replacements []string // for each character of a match
	advice       string
}{
	{lazy.Compile("(?m)^ *(```|~~~).*"), []string{""}, "is a fence of Markdown: remove it"},
	{lazy.Compile("\u00a0"), []string{" "}, "has a non-breaking space (U+00A0): replace it by an ordinary one"},
	{
		lazy.Compile(`(?m)^\t+`), []string{"  ", "    ", "        "},
		"is indented with a tab, which YAML does not allow: use spaces",
	},
}

// checkPasted returns an error if one of the forms keeps a text from being read as its author meant it.
func checkPasted(text string) error {
	if !strings.ContainsAny(text, "`~\t\u00a0") || isWellFormed(text) {
		return nil
	}
	var causes []string
	repaired := text
	for _, form := range pastedForms {
		found := form.pattern.FindStringIndex(repaired)
		if found == nil {
			continue
		}
		line := 1 + strings.Count(repaired[:found[0]], "\n")
		causes = append(causes, fmt.Sprintf("line %d %s", line, form.advice))
		before := repaired
		for _, replacement := range form.replacements {
			repaired = form.pattern.ReplaceAllStringFunc(before, func(match string) string {
				return strings.Repeat(replacement, utf8.RuneCountInString(match))
			})
			if isWellFormed(repaired) {
				return errors.New(strings.Join(causes, "; "))
			}
		}
	}
	return nil // the text has another error, which its decoder reports
}

// isWellFormed reports whether a text is YAML in which no non-breaking space stands for a space of the syntax.
func isWellFormed(text string) bool {
	var document yaml.Node
	return yaml.Unmarshal([]byte(text), &document) == nil && !hasJoinedSyntax(&document)
}

// joinedSyntax matches a key or an element of a list that the parser has taken for text, together with its indentation
// or its value.
var joinedSyntax = lazy.Compile("^(-|[\\w-]+:)\u00a0")

func hasJoinedSyntax(node *yaml.Node) bool {
	for i := 0; node.Kind == yaml.MappingNode && i < len(node.Content); i += 2 {
		if key := node.Content[i]; key.Style == 0 && strings.HasPrefix(key.Value, "\u00a0") {
			return true
		}
	}
	isJoined := node.Kind == yaml.ScalarNode && node.Style == 0 && joinedSyntax.MatchString(node.Value)
	return isJoined || slices.ContainsFunc(node.Content, hasJoinedSyntax)
}
