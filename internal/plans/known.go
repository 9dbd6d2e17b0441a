package plans

import (
	"encoding/json"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// KnownFindings are findings that are counted, but are no violations. An item is the word "shipped" for the open bugs
// of a built-in system, the path of a YAML file with a list of entries, or one entry in braces. An entry has the keys
// of an entry under the key known of a system file.
type KnownFindings []string

// IsKnownEntry reports whether an item of [KnownFindings] is an entry.
func IsKnownEntry(item string) bool { return strings.HasPrefix(item, "{") }

// itemOf returns the item for a mapping.
func itemOf(entry map[string]string) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(entry) // it has only strings
	return strings.TrimSpace(text.String())
}

// UnmarshalYAML accepts a list of words and mappings, or words that are separated by commas.
func (k *KnownFindings) UnmarshalYAML(node *yaml.Node) error {
	*k = nil
	items := []*yaml.Node{node}
	if node.Kind == yaml.SequenceNode {
		items = node.Content
	}
	for _, item := range items {
		var word string
		var entry map[string]string
		switch {
		case item.Decode(&word) != nil:
			if err := item.Decode(&entry); err != nil {
				return err
			}
			*k = append(*k, itemOf(entry))
		case item == node && !IsKnownEntry(word):
			*k = lists.Map(strings.FieldsFunc(word, func(r rune) bool { return r == ',' }), strings.TrimSpace)
		default:
			*k = append(*k, word)
		}
	}
	return nil
}

// MarshalYAML writes the entries as mappings.
func (k KnownFindings) MarshalYAML() (any, error) {
	return lists.Map(k, func(item string) any {
		var entry map[string]string
		if IsKnownEntry(item) && yaml.Unmarshal([]byte(item), &entry) == nil {
			return entry
		}
		return item
	}), nil
}

// String returns the items, separated by commas.
func (k KnownFindings) String() string { return strings.Join(k, ",") }
