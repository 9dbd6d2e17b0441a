package deploy

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/systems"
)

// traced is a cluster of one node, n1, which writes a trace below a directory of this machine.
type traced struct {
	alone
	dir string
}

func (c traced) Host(string) clusters.Host { return directory{dir: c.dir} }

type directory struct {
	clusters.Host
	dir string
}

func (d directory) Dir() string { return d.dir }

func (traced) Kind() string { return "local" }

// watched returns the check of a node that writes traces, or reports its term.
func watched(t *testing.T, traces bool) (n *nodeCheck, trace func(lines string)) {
	t.Helper()
	cluster := traced{dir: t.TempDir()}
	d := deployed(t, Plan{OrderedTraces: true}, cluster, nil)
	if traces {
		d.Can = systems.Capabilities{
			Artifacts: func(string) map[string]string { return map[string]string{"out/trace": "trace.jsonl"} },
		}
	}
	n = newNodeCheck(d)
	t.Cleanup(n.close)
	return n, func(lines string) {
		path := filepath.Join(cluster.dir, "out", "trace")
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = file.Close() }() // the write was checked
		if _, err := file.WriteString(lines); err != nil {
			t.Fatal(err)
		}
	}
}

var (
	asked  = histories.Event{Process: 3, Type: histories.Invoke, F: "read", Time: time.Second}
	died   = histories.Event{Process: histories.Observer, F: "exit", Node: "n1", Error: "n1 exited: exit status 2", Time: 5 * time.Second}
	broken = histories.Event{Process: histories.Nemesis, Time: 2 * time.Second, Fault: &histories.Fault{
		ID: 1, Name: "disk", Phase: histories.Inject, Nodes: []string{"n1"}, MayEnd: true,
	}}
	wiped = histories.Event{Process: histories.Nemesis, Time: 2 * time.Second, Fault: &histories.Fault{
		ID: 1, Name: "amnesia", Phase: histories.Inject, Nodes: []string{"n1"},
	}}
	lost = histories.Event{Process: histories.Observer, F: histories.Lost, Node: "n1", Since: 4 * time.Second, Time: 6 * time.Second}
)

func reported(term uint64, at time.Duration) histories.Event {
	return histories.Event{
		Process: histories.Observer, F: "status", Node: "n1", Time: at, Status: &histories.Status{Up: true, Term: term},
	}
}

func TestExitsAndFallingTermsRaiseAnAlarmUnlessAFaultExplainsThem(t *testing.T) {
	for name, c := range map[string]struct {
		events []histories.Event
		later  []histories.Event // recorded before the second check
		want   string            // the checker of the alarm; empty: none
	}{
		"nothing happened":           {events: []histories.Event{asked}},
		"a node died":                {events: []histories.Event{asked, died}, want: "exits"},
		"under a failing disk":       {events: []histories.Event{asked, broken, died}},
		"after it lost its data":     {events: []histories.Event{asked, wiped, died}},
		"its host was lost":          {events: []histories.Event{asked, died}, later: []histories.Event{lost}},
		"a term fell":                {events: []histories.Event{asked, reported(5, 2*time.Second), reported(4, 8*time.Second)}, want: "raft-invariants"},
		"a term fell after amnesia":  {events: []histories.Event{asked, reported(5, time.Second), wiped, reported(4, 8*time.Second)}},
		"a term rose":                {events: []histories.Event{asked, reported(4, time.Second), reported(5, 8*time.Second)}},
		"a term fell in an instant":  {events: []histories.Event{asked, reported(5, 2*time.Second), reported(4, 2*time.Second+time.Millisecond)}},
		"a node died before clients": {events: []histories.Event{died}},
	} {
		n, _ := watched(t, false)
		for _, e := range c.events {
			n.add(e)
		}
		check := n.checkEvents()
		if alarm, found := check(t.Context()); found {
			t.Errorf("%s: the first check raises %+v", name, alarm)
		}
		for _, e := range c.later {
			n.add(e)
		}
		alarm, found := check(t.Context())
		if found != (c.want != "") || found && alarm.Checker != c.want {
			t.Errorf("%s: alarm %+v (%t), want one of %q", name, alarm, found, c.want)
		}
	}
}

func TestTracesRaiseAnAlarmUnlessAFaultExplainsThem(t *testing.T) {
	const boot = `{"seq":1,"time":1,"inc":%d,"node":"n1#1","ev":"boot","t":%d,"vote":"%s","commit":0,"applied":0,"last":0,` +
		`"lastTerm":0,"h":"0000000000000000","snapIdx":0,"snapTerm":0,"conf":{"voters":["n1#1"]}}` + "\n"
	const votes = `{"seq":2,"time":2,"inc":1,"node":"n1#1","ev":"votePersist","t":2,"cand":"n2#2"}` + "\n"
	for name, c := range map[string]struct {
		vote   string // after a restart
		faults []histories.Event
		want   string
	}{
		"the vote is there":     {vote: "n2#2"},
		"the vote is lost":      {vote: "", want: "n1 voted for #2 in term 2, but no longer had that vote"},
		"the disk lost it, too": {vote: "", faults: []histories.Event{wiped}},
	} {
		n, write := watched(t, true)
		n.add(asked)
		if alarm, found := n.checkTraces(t.Context()); found {
			t.Errorf("%s: without a trace: %+v", name, alarm)
		}
		write(fmt.Sprintf(boot, 1, 0, ""))
		write(votes[:20])
		if alarm, found := n.checkTraces(t.Context()); found {
			t.Errorf("%s: before the restart: %+v", name, alarm)
		}
		for _, e := range c.faults {
			n.add(e)
		}
		write(votes[20:])
		write(fmt.Sprintf(boot, 2, 2, c.vote))
		alarm, found := n.checkTraces(t.Context())
		if found != (c.want != "") || !strings.Contains(alarm.Why, c.want) {
			t.Errorf("%s: alarm %+v (%t), want %q", name, alarm, found, c.want)
		}
		if len(n.skipped) > 0 {
			t.Errorf("%s: skipped: %v", name, n.skipped)
		}
	}
}

// violated raises an alarm at each event.
type violated struct{ checkers.Checker }

func (violated) Live() checkers.Live { return violated{} }
func (violated) Event(e *histories.Event) *checkers.Alarm {
	return &checkers.Alarm{Checker: "all", At: e.Time, Why: "it is wrong"}
}
func (violated) Unjudged() []string { return nil }

func TestAHistoryRaisesNoAlarmAfterAFaultThatExplainsIt(t *testing.T) {
	for name, c := range map[string]struct {
		events []histories.Event
		raised bool
	}{
		"no fault":           {[]histories.Event{asked}, true},
		"after amnesia":      {[]histories.Event{wiped, asked}, false},
		"before the amnesia": {[]histories.Event{asked, wiped}, true},
	} {
		nodes, _ := watched(t, false)
		live := newLiveCheck([]checkers.Checker{violated{}}, nodes)
		for _, e := range c.events {
			e.Time = time.Duration(1+len(nodes.events)) * time.Second
			live.add(e)
		}
		skipped := live.close()
		if raised := live.alarm.Why != ""; raised != c.raised || raised == (len(skipped) > 0) {
			t.Errorf("%s: raised %t, skipped %v", name, raised, skipped)
		}
	}
}

func TestOnlyABrokenClusterEndsTheWaitForARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			alarm           *checkers.Alarm
			exits           int
			unexcused, ends bool
		}{
			{new(checkers.Alarm), 1, false, true}, {new(checkers.Alarm), 0, false, false}, {nil, 1, false, false},
			{nil, 1, true, true},
		} {
			d := deployed(t, Plan{StopOnViolation: true}, nil, nil)
			d.record.Update(func(f *rundir.Facts) { f.Alarm = c.alarm })
			d.exits = c.exits
			d.unexcused.Store(c.unexcused)
			err := d.unlessBroken(func(ctx context.Context, _ string) error {
				time.Sleep(time.Minute)
				return ctx.Err()
			})(t.Context(), "n1")
			if (err != nil) != c.ends {
				t.Errorf("%+v: %v", c, err)
			}
		}
	})
}
