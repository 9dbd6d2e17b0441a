package reports

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestTheSharedEventsChooseTheCauseAndTheStory(t *testing.T) {
	r := execute(t, "100 installed n2; 150 interrupts the script tries to cause a new leader; 200 transfer n3; "+
		"300 remove n3 400; 9000 exits n2 fatal: boom")
	alone := written(t, plainText, r)
	wants(t, alone, "The script tries to cause a new leader.")
	lacks(t, alone, "shared", "look at")

	all, few := evidence.Share{With: 42, Of: 42}, evidence.Share{With: 6, Of: 106}
	r.Shared = []evidence.SharedEvent{
		{
			Node: "n2", At: 100 * time.Millisecond, Kind: "a node installed a snapshot", Does: "installs a snapshot",
			Did: "installed a snapshot", Line: "restoring 92", LoggedBy: "n2", Failed: all, Passed: few,
		},
		{Node: "n1", At: time.Second, Line: "<b>log is short</b> password=hunter22", LoggedBy: "n1", Failed: all, Passed: few},
	}
	text := written(t, plainText, r)
	wants(t, text, "a node installed a snapshot: 42 of 42 failed tests, 6 of 106 others",
		`likely: n2 logged "snapshot installed" at 0.100 s`, "how a follower", "<b>log is short")
	if strings.Count(text, `n2 logs "snapshot installed"`) != 1 {
		t.Errorf("the story does not have the event once:\n%s", text)
	}
	for _, report := range []string{written(t, WriteHTML, r), written(t, WriteSummary, r)} {
		wants(t, report, "What the failed tests have in common", "6 of 106", "log is short")
		lacks(t, report, "<b>log", "hunter22")
	}
}

func TestASharedEventDoesNotReplaceAMechanismThatTheRunShows(t *testing.T) {
	r := execute(t, stranded+"50 transfer n1; 200 acknowledges n1 1 220"+missedByN2)
	before := r.Cause()
	r.Shared = []evidence.SharedEvent{{Kind: "a transfer began", Node: "n1", Failed: evidence.Share{With: 9, Of: 9}}}
	if after := r.Cause(); after != before {
		t.Errorf("%+v, want %+v", after, before)
	}
}

func TestThePageHasTheLastMessagesAndLogsWithTheTimesAndNamesOfTheStory(t *testing.T) {
	r := execute(t, "600 exits n2 fatal: boom")
	r.Dir = t.TempDir()
	r.Started = time.Date(2000, 1, 1, 0, 0, 2, 0, time.UTC)
	r.Logs = map[string]string{"n1": filepath.Join(r.Dir, "db.log")}
	const line = "raft2000/01/01 07:00:00 INFO: a became leader at term 10\n" // a fault has changed its clock
	var arrivals logfile.Arrivals
	logged := r.Started.Add(512 * time.Millisecond)
	arrivals.Add(int64(len(line)), logged, logged)
	const record = `member a n1
-0.1 sent n1 n2 MsgHeartbeat
0.2 sent n1 n2 MsgHeartbeat
0.21 received n1 n2 MsgHeartbeat
0.3 sent n1 n3 MsgSnap index=9
0.7 sent n1 n2 MsgLate
`
	err := errors.Join(os.WriteFile(r.Logs["n1"], []byte(line), 0o644), arrivals.Save(r.Logs["n1"]),
		os.WriteFile(filepath.Join(r.Dir, loglines.PeerFile), []byte(record), 0o644))
	if err != nil {
		t.Fatal(err)
	}
	want := []trafficRow{{"n1", "n2", "MsgHeartbeat", "0.200 s", "0.210 s", 2}, {"n1", "n3", "MsgSnap index=9", "0.300 s", "", 1}}
	if got := newNodeFiles(r).peerTraffic().Rows; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	wants(t, written(t, WriteHTML, r), "MsgSnap index=9", "0.512 s", "raft INFO: n1 became leader at term 10", "00:00:02.000")
}

func TestASearchLinksTheRunOfAKnownFinding(t *testing.T) {
	search := &results.Exploration{Verdict: "valid", Known: []known.Count{{Count: 2, Report: "/home/runs/test/time/report.html"}}}
	var page strings.Builder
	if err := WriteHTML(&page, search); err != nil {
		t.Fatal(err)
	}
	wants(t, page.String(), `<a href="../../test/time/report.html">`)
	lacks(t, page.String(), "/home/runs")
}

func TestARuleThatWasNotReachedLeadsToTheRemedies(t *testing.T) {
	for result, leads := range map[results.RuleResult]bool{results.RuleHeld: false, results.RuleNotReached: true} {
		var text strings.Builder
		err := WriteText(&text, &results.Exploration{Verdict: "valid", OnlyRules: true, Rules: results.Checklist{{Topic: "reads", Result: result}}}, false)
		if err != nil || strings.Contains(text.String(), Troubleshooting) != leads {
			t.Errorf("%s: %v\n%s", result, err, &text)
		}
	}
}
