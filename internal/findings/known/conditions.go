package known

import (
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// WithoutEmptyConditions removes the entries that have an empty condition. Their author has meant them to be narrow,
// but they would match every finding of their kind. A new run refuses such a list, whereas a stored run is judged with
// the remaining entries. written is the list from which l was decoded.
func (l List) WithoutEmptyConditions(written *yaml.Node) (kept List) {
	// The decoder leaves out an empty item.
	for i, node := range slices.DeleteFunc(slices.Clone(written.Content), yamlfile.IsNull) {
		alone := &yaml.Node{Kind: yaml.SequenceNode, Content: []*yaml.Node{node}}
		if yamlfile.CheckConditions(alone) == nil {
			kept = append(kept, l[i])
		}
	}
	return kept
}
