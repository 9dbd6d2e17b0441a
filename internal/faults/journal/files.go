package journal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// maxNamedFiles limits how many files the evidence of a power failure names, because it is one line of the history.
const maxNamedFiles = 5

// NameFiles returns a phrase that names each of the files that have lost data in a power failure once. If there are
// many, it names the first few and counts the rest.
func NameFiles(paths []string) string {
	names := slices.Compact(slices.Sorted(slices.Values(paths)))
	if others := len(names) - maxNamedFiles; others > 1 {
		names = append(names[:maxNamedFiles], fmt.Sprintf("%d other files", others))
	}
	return lists.And(names)
}

// NamedFiles returns the paths in a result of [NameFiles].
func NamedFiles(phrase string) []string {
	names := strings.FieldsFunc(strings.ReplaceAll(phrase, " and ", ","), func(r rune) bool { return r == ',' })
	return slices.DeleteFunc(lists.Map(names, strings.TrimSpace), func(name string) bool {
		return strings.HasSuffix(name, " other files")
	})
}
