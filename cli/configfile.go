package cli

import (
	"errors"
	"fmt"

	"github.com/capsize-raft/capsize/internal/base/yamlfile"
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
	err = root.Decode(&values)
	return values, err
}
