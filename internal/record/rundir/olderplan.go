package rundir

import (
	"slices"
	"strings"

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

// regressionMark begins the comment at the top of the plan of a saved regression test.
const regressionMark = "# A regression test for checker regress."

// IsSavedPlan reports whether a plan is that of a run, of a saved regression test, or of the report of a failure. Any
// other plan is a configuration, which follows the defaults.
func IsSavedPlan(path string) bool {
	data, err := yamlfile.Read(path)
	hasMark := func(mark string) bool { return strings.Contains(string(data), mark) }
	return err == nil && slices.ContainsFunc([]string{planMark, versionMark, regressionMark, FailureMark}, hasMark)
}
