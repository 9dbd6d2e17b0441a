package rundir

import (
	"fmt"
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

// These comments begin the lines in which plans had their provenance before there was a key for it.
const (
	runComment        = "# The resolved configuration of a run."
	regressionComment = "# A regression test for checker regress."
	failureComment    = "# This test has failed."
	versionComment    = "# capsize-version: "
	checksumComment   = "# sha256: "
	outcomeComment    = "# history and violation: "
	goComment         = "# simulator built with: "
)

// provenanceInComments is like [ProvenanceOf] for the text of such a plan.
func provenanceInComments(plan []byte) (p Provenance, isSaved bool) {
	isLineEnd := func(r rune) bool { return r == '\n' || r == '\r' }
	for line := range strings.FieldsFuncSeq(string(plan), isLineEnd) {
		has := func(format string, values ...any) bool {
			_, err := fmt.Sscanf(line, format, values...)
			return err == nil
		}
		var program Checksum
		var outcome Outcome
		switch {
		case strings.HasPrefix(line, versionComment):
			p.Version = strings.TrimSpace(line[len(versionComment):])
			isSaved = true
		case has(failureComment):
			p.HasFailed = true
			isSaved = true
		case has(runComment), has(regressionComment):
			isSaved = true
		case has(checksumComment+"%s %q", &program.SHA256, &program.File):
			p.Programs = append(p.Programs, program)
		case has(outcomeComment+"%s %q", &outcome.History, &outcome.Kind):
			p.Outcome = &outcome
		case p.Outcome != nil && has(goComment+"%q", &outcome.Go):
			p.Outcome.Go = outcome.Go
		}
	}
	return p, isSaved
}
