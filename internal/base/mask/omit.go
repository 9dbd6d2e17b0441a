package mask

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/secrets"
)

// A list of names always misses some secrets. So a report, which is meant for strangers, also leaves out each value of
// a variable, a header or an argument that is not evidently a setting. A word such as debug, a number, an address and a
// path are settings, and remain because the report must be able to repeat its run.

// omittedKeys are the keys of a plan and of a system file whose values are passed on to programs.
var omittedKeys = append([]string{"args", "env", "headers", "path", "body", "build-flags", "node-env", "node-args"},
	commandKeys...)

const (
	settingWord   = `[a-z]{1,14}|[A-Z][a-z]{1,13}|[A-Z]{1,8}|[A-Za-z]{1,4}\d{1,3}|python3`
	settingNumber = `\d{1,10}([nuµm]?s|[mh%]|[kKmMgG]i?[bB]?)?`
)

var (
	// piece matches a part of a value between separators, with the character after it if that makes it a name.
	piece       = lazy.Compile(`[^\s=,;:/@&?"'(){}\[\]<>|]+(=|":)?`)
	settingPart = lazy.Compile(`^(` + settingWord + `|` + settingNumber + `)$`)
	// namePiece matches the name of a variable, a field or a flag. Java's own flags have no value to hide.
	namePiece = lazy.Compile(`^[A-Za-z_.-]+\d?[A-Za-z_.-]*(=|":)$|^--[\w.-]+=?$|^-[A-Za-z._-]+$|^-X|^\$\w+$`)
	// kept matches a reference, and a path that begins at the root, in the working directory, or at an action.
	kept = lazy.Compile(`secret\([^()]*\)|(^|[\s=:"']|\{\{\}\})\.{0,2}/[^\s/][^\s=?,;"']*`)
)

// isSetting reports whether a piece of a value is short, or consists of a few words and numbers.
func isSetting(text string) bool {
	const maxParts = 6
	parts := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("-_.+", r) })
	isOther := func(part string) bool { return !settingPart.MatchString(part) }
	return len(text) < secrets.MinDistinctBytes || len(parts) <= maxParts && !slices.ContainsFunc(parts, isOther)
}

// replaceUnusual replaces the pieces of a value that are neither names nor settings.
func replaceUnusual(text string, replace func(string) string) string {
	inPart := func(part string) string {
		return piece.ReplaceAllStringFunc(part, func(found string) string {
			if namePiece.MatchString(found) || isSetting(strings.TrimRight(found, `=":`)) {
				return found
			}
			return replace(found)
		})
	}
	var replaced strings.Builder
	copied := 0
	for _, at := range kept.FindAllStringSubmatchIndex(text, -1) {
		replaced.WriteString(inPart(text[copied:at[0]]) + text[at[0]:at[1]])
		copied = at[1]
	}
	return replaced.String() + inPart(text[copied:])
}

// Omit returns a plan or a system file without the values that a report need not show, and learns these values. It
// reports whether there were any. Omit must not be called concurrently with other methods.
func (m *Mask) Omit(text string) (shown string, hasOmitted bool) {
	var document yaml.Node
	if yaml.Unmarshal([]byte(text), &document) != nil {
		return text, false
	}
	omit := func(value string) string {
		return replaceUnusual(value, func(found string) string {
			m.values.Add(found)
			hasOmitted = true
			return secrets.Redacted
		})
	}
	omitBelow(&document, false, omit)
	if !hasOmitted {
		return text, false
	}
	data, err := yaml.Marshal(&document)
	if err != nil {
		return secrets.Redacted, true
	}
	return string(data), true
}

// omitBelow applies omit to the values of [omittedKeys] below a node. isPassedOn is true within such a value.
func omitBelow(node *yaml.Node, isPassedOn bool, omit func(string) string) {
	if node.Kind == yaml.ScalarNode && isPassedOn {
		if shown := replaceInTemplate(node.Value, omit, omit); shown != node.Value {
			node.SetString(shown)
		}
	}
	for i, child := range node.Content {
		switch {
		case node.Kind != yaml.MappingNode:
			omitBelow(child, isPassedOn, omit)
		case i%2 == 1:
			omitBelow(child, isPassedOn || slices.Contains(omittedKeys, node.Content[i-1].Value), omit)
		}
	}
}
