package reports

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
)

func TestTheLogsBeginAtTheFaultOrTheElectionThatExplainsTheFailure(t *testing.T) {
	const s = time.Second
	fault := func(from, to time.Duration) timeline.Fault {
		return timeline.Fault{Inject: from, TookEffect: from, HasEffect: true, Healed: to, HasEnded: true}
	}
	elected := func(at time.Duration) []timeline.Election { return []timeline.Election{{}, {At: at}} }
	for name, c := range map[string]struct {
		faults    []timeline.Fault
		elections []timeline.Election
		want      time.Duration
	}{
		"an active fault":               {[]timeline.Fault{fault(2*s, 3*s), fault(15*s, 30*s)}, nil, 15 * s},
		"a fault that has just ended":   {[]timeline.Fault{fault(15*s, 19*s)}, nil, 15 * s},
		"the fault before the election": {[]timeline.Fault{fault(17*s, 30*s), fault(20*s, 30*s)}, elected(19 * s), 17 * s},
		"an election without a fault":   {[]timeline.Fault{fault(2*s, 3*s)}, elected(19 * s), 19*s - campaignTime},
		"only what was long ago":        {[]timeline.Fault{fault(2*s, 3*s)}, elected(3 * s), 21 * s},
		"only what came later":          {[]timeline.Fault{fault(22*s, 23*s)}, elected(23 * s), 21 * s},
	} {
		scope := excerptScope{from: 20 * s, to: 21 * s}
		if got := scope.origin(&timeline.Timeline{Faults: c.faults, Elections: c.elections}); got != c.want {
			t.Errorf("%s: the logs begin at %s, want %s", name, got, c.want)
		}
	}
}

func TestTheElectionBeforeAViolationHasRowsOfItsOwn(t *testing.T) {
	const ms = time.Millisecond
	leads := func(at time.Duration, node string, term uint64) histories.Event {
		return histories.Event{Time: at, Node: node, Status: &histories.Status{Up: true, Role: "leader", Term: term}}
	}
	fault := func(index, id int, name string, phase histories.Phase) histories.Event {
		return histories.Event{Index: index, Time: 1010 * ms, Process: histories.Nemesis, Fault: &histories.Fault{ID: id, Name: name, Phase: phase}}
	}
	history := []histories.Event{
		leads(0, "n1", 1), fault(1, 1, "partition", histories.TookEffect), fault(2, 2, "pause", histories.TookEffect),
		fault(3, 1, "partition", histories.Healed), leads(2100*ms, "n2", 2),
	}
	r := withFiles(t, &Run{Nodes: []string{"n1", "n2"}, History: history},
		map[string]string{"n2": logged(500*ms, "follows") + logged(2030*ms, "campaigns") + logged(3774*ms, "serves")}, nil)
	files := newNodeFiles(r)
	defer files.close()
	view := files.around(excerptScope{from: 3700 * ms, to: 3800 * ms})
	var rows []string
	for _, row := range view.Rows {
		text := clock(row.At)
		if row.Before {
			text = "before"
		}
		for _, cell := range row.Cells {
			for _, e := range cell.Entries {
				text += " | " + e.Text
			}
		}
		rows = append(rows, text)
	}
	want := "before | follows\n1.010 s | partition has taken effect | pause has taken effect | partition has been healed\n" +
		"2.030 s | n2 is seen to lead term 2 | campaigns\n3.774 s | serves"
	if got := strings.Join(rows, "\n"); got != want {
		t.Errorf("the rows are:\n%s\nwant:\n%s", got, want)
	}
}
