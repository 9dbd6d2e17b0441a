package harness

import (
	"bytes"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/progress"
)

func TestTextOfTheSystemCannotControlTheTerminal(t *testing.T) {
	var out bytes.Buffer
	p := &runProgress{line: progress.Line{Out: &out}}
	p.Say("harness failure: %s", "its log:\n\x1b[2Jgone")
	if text := out.String(); strings.ContainsAny(text, "\x1b\a") || !strings.HasPrefix(text, "harness failure: its log:\ngone\n") {
		t.Errorf("it prints %q", text)
	}
}
