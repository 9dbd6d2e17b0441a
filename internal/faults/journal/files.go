package journal

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// maxNamedFiles bounds the names in the evidence of a power failure, which is a line of the history.
const maxNamedFiles = 5

// NameFiles lists the files that have lost data in a power failure, each name once.
func NameFiles(paths []string) string {
	names := slices.Compact(slices.Sorted(slices.Values(paths)))
	if others := len(names) - maxNamedFiles; others > 1 {
		names = append(names[:maxNamedFiles], fmt.Sprintf("%d other files", others))
	}
	return lists.And(names)
}
