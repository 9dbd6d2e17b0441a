package rundir

import (
	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// PredatesRequiredFaults reports whether a plan was saved by a release that left out the faults that could not happen,
// so that the plan may name such faults. A saved plan has every key of its release, including some that a person rarely
// writes, and the key require-complete came with the first release that required the faults.
func PredatesRequiredFaults(path string) bool {
	data, err := yamlfile.Read(path)
	if err != nil {
		return false
	}
	var keys map[string]yaml.Node
	if yaml.Unmarshal(data, &keys) != nil {
		return false
	}
	has := func(key string) bool {
		_, found := keys[key]
		return found
	}
	isSaved := has("base-port") && has("probe-port") && has("agent-binary") && has("check-memory")
	return isSaved && !has("require-complete")
}
