package verdict

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

func TestAnOutageUnderTheStalledDiskOfALeaderIsANote(t *testing.T) {
	for name, c := range map[string]struct {
		stalled  string
		until    time.Duration
		write    histories.Type
		survives []string
		isNoted  bool
	}{
		"no write succeeds":       {"n1", 12 * time.Second, histories.Info, nil, true},
		"another node takes over": {"n1", 12 * time.Second, histories.OK, nil, false},
		"the stall is short":      {"n1", 5 * time.Second, histories.Info, nil, false},
		"a follower is stalled":   {"n2", 12 * time.Second, histories.Info, nil, false},
		"the checker judges it":   {"n1", 12 * time.Second, histories.Info, []string{declared.StalledDisk}, false},
	} {
		event := func(at time.Duration, phase histories.Phase) histories.Event {
			return histories.Event{Time: at, Fault: &histories.Fault{
				ID: 1, Name: "disk", Phase: phase, Nodes: []string{c.stalled}, Leader: "n1",
				Params: map[string]string{"kind": "stall"},
			}}
		}
		run := &trial{
			events:     []histories.Event{event(2*time.Second, histories.TookEffect), event(c.until, histories.Healed)},
			operations: []histories.Operation{{F: "write", Type: c.write, Call: 3 * time.Second, Return: 4 * time.Second}},
		}
		run.options.Traits.Survives = c.survives
		if notes := strings.Join(run.stalledLeaderNotes(), "\n"); strings.Contains(notes, "for 10") != c.isNoted ||
			(notes != "") != c.isNoted {
			t.Errorf("%s: the notes are %q", name, notes)
		}
	}
}
