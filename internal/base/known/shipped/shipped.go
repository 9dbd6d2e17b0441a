// Package shipped has the known findings of the built-in systems, which are the open bugs in docs/real-bugs.md.
package shipped

import "embed"

//go:embed *.yaml
var files embed.FS

// Of returns the entries of a system as YAML with the key known, or nil if it has none.
func Of(system string) []byte {
	text, _ := files.ReadFile(system + ".yaml") // only a missing file is an error
	return text
}
