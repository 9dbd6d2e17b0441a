package reports

import (
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// maxLossLength limits a note that says why a hook is lost, which may quote a compiler and list all invariants.
const maxLossLength = 2000

// describeLostChecks returns the line that names the checks without hooks, or "" if there are none. The notes of the
// search have the reasons.
func (e *Exploration) describeLostChecks() string {
	if len(e.LostChecks) == 0 {
		return ""
	}
	return "the library hooks for " + lists.And(e.LostChecks) + " do not fit this source"
}

// lostChecks writes the lost checks below the verdict of a search.
func (t *terminal) lostChecks(e *Exploration) {
	if text := e.describeLostChecks(); text != "" {
		t.item("lost", oneLine(text))
	}
}

func (e *Exploration) writeLostChecks(b *strings.Builder) {
	if text := e.describeLostChecks(); text != "" {
		fmt.Fprintf(b, "\n**Lost checks:** %s\n", markdown(text, 1000))
	}
}
