package changes

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
)

func TestOnlyAChangedLineInTheStackOrWithTheLoggedTextIsNamed(t *testing.T) {
	const text = "package raft\nfunc f() {\n\tlog.Printf(\"entry %d is not in the log\", i)\n\tg()\n}\n"
	// The hunk counts from 0 and excludes To, so only line 3, which logs, has changed.
	changed := &file{Text: text, name: "raft/log.go", hunks: []workcopy.Hunk{{From: 2, To: 3}}}
	set := &Set{files: []*file{changed}}
	for output, want := range map[string]string{
		"\t/src/raft/log.go:3 +0x1d":       "raft/log.go:3 is in the stack",
		"ERROR entry 17 is not in the log": "raft/log.go:3 has the text of a quoted log line",
		"\t/src/raft/log.go:4 +0x1d":       "",
		"\t/src/draft/log.go:3 +0x1d":      "",
		"ERROR entry 17 is too large":      "",
	} {
		if got := strings.Join(set.namedBy([]string{output}), "\n"); got != want {
			t.Errorf("%q names %q, want %q", output, got, want)
		}
	}
}
