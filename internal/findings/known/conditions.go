package known

import (
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// conditionKeys are the keys that narrow an entry.
var conditionKeys = []string{"match", "log", "rule", "fault", "cause"}

// WithoutEmptyConditions removes the entries that have a condition without a value, and returns the error of
// [CheckConditions]. A new run must refuse such a list, whereas a stored run is judged with the remaining entries.
// written is the list from which l was decoded.
func (l List) WithoutEmptyConditions(written *yaml.Node) (kept List, err error) {
	// The decoder leaves out an empty item.
	for i, node := range slices.DeleteFunc(slices.Clone(written.Content), yamlfile.IsNull) {
		if checkEntry(node) == nil {
			kept = append(kept, l[i])
		}
	}
	return kept, CheckConditions(written)
}

// CheckConditions returns a [yamlfile.EmptyValue] for the first condition without a value in a list of entries. The
// author has meant such an entry to be narrow, but it would match every finding of its kind.
func CheckConditions(written *yaml.Node) error {
	for _, node := range written.Content {
		if err := checkEntry(node); err != nil {
			return err
		}
	}
	return nil
}

func checkEntry(entry *yaml.Node) error {
	for _, key := range conditionKeys {
		value := yamlfile.ValueOf(entry, key)
		if value.Kind == yaml.ScalarNode && value.Value == "" || yamlfile.IsNull(value) {
			return yamlfile.EmptyValue(value.Line, key)
		}
	}
	return nil
}
