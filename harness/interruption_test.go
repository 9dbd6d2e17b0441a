package harness

import (
	"context"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestOnlyARealRunWithoutEventsWasInterruptedBeforeItsClients(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for isVirtual, want := range map[bool]string{false: "before the clients started", true: "during the simulation"} {
		dir := Directory(t.TempDir())
		r := &run{Active: rundir.NewActive(dir, rundir.Facts{Virtual: isVirtual}, t.Logf)}
		var err error
		r.Recorder, err = histories.Create(dir.History(), histories.Header{})
		if err != nil {
			t.Fatal(err)
		}
		r.recordEnd(ctx, ctx.Err())
		if notes := strings.Join(r.Facts().Notes, "\n"); !strings.Contains(notes, want) {
			t.Errorf("the notes %q lack %q", notes, want)
		}
		if err := r.Recorder.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
