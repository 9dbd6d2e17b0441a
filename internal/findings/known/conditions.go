package known

import (
	"fmt"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// conditionKeys are the keys that narrow an entry.
var conditionKeys = []string{"match", "log", "rule", "fault", "cause"}

// WithoutEmptyConditions removes the entries that have a condition without a value, as in "log: #124 from the cache",
// which YAML reads as a comment. The author has meant such an entry to be narrow, but it would match every finding of
// its kind. written is the list from which l was decoded. Each warning describes one removed entry.
func (l List) WithoutEmptyConditions(written *yaml.Node) (kept List, warnings []string) {
	next := 0
	for _, node := range written.Content {
		if node.ShortTag() == "!!null" {
			// The decoder leaves such an item out.
			continue
		}
		entry := l[next]
		next++
		key := emptyCondition(node)
		if key == "" {
			kept = append(kept, entry)
			continue
		}
		warnings = append(warnings, fmt.Sprintf("the known finding of the kind %s matches nothing, because its %s is "+
			"empty: remove that key, or give it a value, in quotes if it has a #", entry.Kind, key))
	}
	return kept, warnings
}

// emptyCondition returns the first key of an entry that is a condition without a value, or "".
func emptyCondition(entry *yaml.Node) string {
	for _, key := range conditionKeys {
		value := yamlfile.ValueOf(entry, key)
		if value.Kind == yaml.ScalarNode && (value.Value == "" || value.ShortTag() == "!!null") {
			return key
		}
	}
	return ""
}
