package reports

import "github.com/capsize-raft/capsize/internal/base/lists"

// maxLossLength limits a note that says why a hook is lost, which may quote a compiler and list all invariants.
const maxLossLength = 2000

// describeLostChecks returns the line that names the checks without hooks, or "" if there are none. The notes of the
// search have the reasons.
func describeLostChecks(lost []string) string {
	if len(lost) == 0 {
		return ""
	}
	return "the library hooks for " + lists.And(lost) + " do not fit this source"
}

// lostChecks writes the lost checks below the verdict of a search.
func (t *terminal) lostChecks(e search) {
	if text := describeLostChecks(e.LostChecks); text != "" {
		t.item("lost", oneLine(text))
	}
}
