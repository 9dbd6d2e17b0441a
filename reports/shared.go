package reports

import (
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

// sharedEvents writes what the failed tests of a search have in common.
func (t *terminal) sharedEvents(events []evidence.SharedEvent) {
	if len(events) > 0 {
		t.item("shared", lists.Join(events, "\n", evidence.SharedEvent.String))
	}
}

// writeShared does the same in Markdown.
func writeShared(b *strings.Builder, events []evidence.SharedEvent) {
	if len(events) > 0 {
		b.WriteString("\nWhat the failed tests have in common:\n\n")
	}
	for _, e := range events {
		fmt.Fprintf(b, "- %s\n", markdown(e.String(), 300))
	}
}
