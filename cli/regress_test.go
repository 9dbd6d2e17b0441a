package cli

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/commands/hunt"
	"github.com/capsize-raft/capsize/internal/commands/regress"
)

func TestTheRowsOfKnownBugsAreAligned(t *testing.T) {
	control := &regress.Control{NodeEnv: []string{"SYNC_INTERVAL=always"}}
	var out strings.Builder
	table := newBugTable(&out, []regress.Case{
		{Name: "short", By: []string{"linearizability"}}, {Name: "a-longer-name", Control: control},
	})
	err := errors.Join(
		table.add(newBugResult("short", "v1.0.0", "detected", true, hunt.Found{By: "linearizability", Runs: 120, Title: "finding"})),
		table.add(newBugResult("a-longer-name", control.String(), "control: valid", true, hunt.Found{Took: time.Hour, Title: "finding"})),
	)
	if err != nil {
		t.Fatal(err)
	}
	first, second, _ := strings.Cut(out.String(), "\n")
	if at := strings.Index(first, "finding"); at < 0 || at != strings.Index(second, "finding") {
		t.Errorf("the last column begins at different places:\n%s", &out)
	}
}

func TestARowThatCannotBeWrittenIsAnError(t *testing.T) {
	reader, writer := io.Pipe()
	_ = reader.Close() // it returns nil
	table := newBugTable(writer, nil)
	err := table.add(regressResult{Name: "bug"})
	if !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v, want %v", err, io.ErrClosedPipe)
	}
}
