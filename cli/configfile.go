package cli

import (
	"errors"
	"fmt"

	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/plankey"
)

// decodeConfig returns the values in the text of a configuration file. An empty file or a key without a value is an
// error, because the defaults would test something else than its author has meant.
func decodeConfig(text []byte) (values map[string]any, err error) {
	var root yamlfile.Root
	err = yamlfile.Decode(text, &root)
	if errors.Is(err, yamlfile.ErrEmpty) {
		return nil, fmt.Errorf("%w; remove it, or write {} for the defaults", err)
	}
	if err != nil {
		return nil, err
	}
	if err := root.Decode(&values); err != nil {
		return nil, err
	}
	for pairs := root.Content; len(pairs) >= 2; pairs = pairs[2:] {
		key, value := pairs[0], pairs[1]
		// The word null asks for the default, and a user leaves known empty by removing its last entry.
		if yamlfile.IsNull(value) && value.Value == "" && key.Value != plankey.Known.Name {
			return nil, yamlfile.EmptyValue(key.Line, key.Value)
		}
	}
	return values, known.CheckConditions(yamlfile.ValueOf(root.Node, plankey.Known.Name))
}
