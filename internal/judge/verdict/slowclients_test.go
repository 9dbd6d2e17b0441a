package verdict

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestSlowClientProgramsAreNamedOnlyIfTheyTookMuchOfARunThatTestedTooLittle(t *testing.T) {
	for _, c := range []struct {
		length  time.Duration
		missing string
		isNamed bool
	}{
		{8 * time.Second, rundir.NeedOperations, true},
		{8 * time.Second, rundir.NeedAfterFault, true},
		{8 * time.Second, rundir.NeedFaults, false},
		{40 * time.Second, rundir.NeedOperations, false},
	} {
		start := histories.Event{Process: histories.Observer, F: histories.ClientStart, Time: 7 * time.Second}
		events := []histories.Event{start, start, {Process: histories.Observer, Time: c.length}}
		j := &rundir.Judgement{Missing: []string{c.missing}, Results: []checkers.Result{{Verdict: checkers.Unknown}}}
		(&trial{events: events, timeline: timeline.New(events, nil, nil, nil)}).nameSlowClients(j)
		if got := Headline("unknown", j.Results); strings.Contains(got, "client programs needed up to 7") != c.isNamed {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
