package reports

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/pictures"
	"github.com/capsize-raft/capsize/internal/reports/traceback"
)

var pythonCrash = slices.Concat(
	[]string{
		"Traceback (most recent call last):",
		`  File "/runs/1/cluster/n2/raft.py", line 81, in replay`,
		`    entry = json.loads(line)  # <b>password=swordfish`,
	},
	slices.Repeat([]string{`  File "/usr/lib/python3.11/json/decoder.py", line 337, in decode`, "    decode(s)"}, 15),
	[]string{"ValueError: the log has a gap"},
)

// crashedRun returns a run with a stale read, in which n2 has crashed before or after it.
func crashedRun(t *testing.T, first bool) *Run {
	r := withFiles(t, invalidRun(100), map[string]string{"n2": strings.Join(pythonCrash, "\r\n") + "\r\n"}, nil)
	const sentence = "n2 exited unexpectedly: exit status 1"
	tail := pythonCrash[len(pythonCrash)-15:]
	text := sentence + "\nIts last log lines:\n    " + strings.Join(tail, "\n    ")
	exits := checkers.Result{Checker: "exits", Verdict: checkers.Invalid, Summary: text, Evidence: &checkers.ExitsEvidence{
		Ends: []checkers.ProcessEnd{{Node: "n2", Time: 13 * time.Second, Text: text, Exit: &histories.Exit{Code: 1, Tail: tail}}},
	}}
	r.Results = append(r.Results, checkers.Result{Checker: "mine", Verdict: checkers.Unknown, Summary: "context canceled"})
	if first {
		r.Results = slices.Insert(r.Results, 0, exits)
	} else {
		r.Results = append(r.Results, exits)
	}
	r.Headline = verdict.Headline(r.Verdict, r.Results)
	r.Notes = []string{sentence}
	return r
}

func TestACrashIsShownAsItWasWrittenWithTheOwnFrameFirst(t *testing.T) {
	r := crashedRun(t, true)
	wants(t, written(t, WriteSummary, r), "  ValueError: the log has a gap\n  at replay")
	wants(t, written(t, plainText, r), "  | …\n  | ValueError: the log has a gap\n")
	block := "  at replay (raft.py:81)\n\n  | " + pythonCrash[0] + "\n  > " + pythonCrash[1] + "\n"
	for _, text := range []string{Wrap(written(t, plainText, r), 50), written(t, WriteSummary, r)} {
		wants(t, text, block, "  | "+pythonCrash[3]+"\n")
		lacks(t, text, "Its last log lines", "context canceled", "not linearizable (key", "swordfish", "note")
	}
	wants(t, written(t, WriteJUnit, r), "at replay (raft.py:81)")
	page := written(t, WriteHTML, r)
	above, _, _ := strings.Cut(page, `id="timeline"`)
	wants(t, above, "Look at replay (raft.py:81)", `<pre class="output scroll" tabindex="0">Traceback`, "<mark>  File", "&lt;b&gt;")
	lacks(t, above, "context canceled", "is not linearizable")
	lacks(t, page, "swordfish", "Its last log lines:\n    ")
	wants(t, page, "Further violations", "is not linearizable")
}

func TestACrashAfterAWrongAnswerLeavesThatItsProof(t *testing.T) {
	r := crashedRun(t, false)
	text := written(t, plainText, r)
	wants(t, text, "not linearizable (key", "  exits: ")
	lacks(t, text, "Traceback", "Its last log lines")
	wants(t, written(t, WriteHTML, r), "<mark>  File")
}

func TestAProofShowsRevisionsIfItRestsOnThem(t *testing.T) {
	r := invalidRun(100)
	v := &checkers.Find[*checkers.LinearizabilityEvidence](r.Results...).Violations[0]
	v.Core[0].Revision, v.Core[1].Revision = 429, 427
	lacks(t, written(t, plainText, r), "revision 429")
	v.Order = []checkers.Precedence{{From: 1, To: 0, Kind: checkers.ByRevision, Contradicts: true}}
	picture, _, _ := strings.Cut(written(t, WriteHTML, r), "<figcaption>")
	wants(t, picture, "revision 429", "revision 427")
	wants(t, written(t, plainText, r), "revision 429", "revision 427", "the revision of B (427) is not after that of A (429)")
}

func TestAFailureNamesTheConditionsThatItNeeds(t *testing.T) {
	r := invalidRun(100)
	r.Plan = []Field{{"link-delay", "25ms"}, {"settings", "batch=1,lease=on,tick=5"}}
	r.Conditions = []rundir.Condition{{Name: "a link delay of 25ms", Needed: true, Runs: 5}, {Name: "batch=1", Runs: 1}}
	page, _, _ := strings.Cut(written(t, WriteHTML, r), "</header>")
	for _, text := range []string{written(t, plainText, r), written(t, WriteSummary, r), page} {
		wants(t, text, "a link delay of 25ms: without it, this failure did not occur in 5 runs", " lease=on, tick=5")
		lacks(t, text, "batch=1")
	}
	valid := validRun(100)
	valid.Plan = r.Plan
	lacks(t, written(t, plainText, valid), "link delay")
}

func TestANodeKnowsNoLeaderOnlyIfItsSystemNamesLeaders(t *testing.T) {
	status := func(node, role string, term uint64, leader string) histories.Event {
		return histories.Event{Node: node, Status: &histories.Status{Up: true, Role: role, Term: term, Leader: leader}}
	}
	leader, unnamed := status("n1", "leader", 2, "n1"), status("n2", "follower", 2, "")
	for name, c := range map[string]struct {
		history []histories.Event
		want    pictures.State
	}{
		"no follower names one":    {[]histories.Event{unnamed, leader}, pictures.Following},
		"others name their leader": {[]histories.Event{unnamed, leader, status("n3", "follower", 2, "n1")}, pictures.Seeking},
	} {
		if got := staysOf(c.history, time.Second, nil, nil, nil)[0]; got.state != c.want {
			t.Errorf("%s: %s", name, got.Text())
		}
	}
	if got := staysOf([]histories.Event{unnamed, leader}, time.Second, nil, nil, nil)[0].Text(); got != "follower or candidate in term 2" {
		t.Errorf("a node that may campaign in the term of a leader is called %q", got)
	}
}

func TestACrashAtTheStartIsShownOnce(t *testing.T) {
	r := failedRun()
	r.Title, r.Kind = "A node did not work", "failed-node"
	r.Harness = []string{"n2 exited: exit status 1; its last log lines:\n" + strings.Join(pythonCrash, "\n")}
	r.Headline = r.Title + ": " + r.Harness[0]
	r.History = []histories.Event{{Process: histories.Observer, Node: "n2", Exit: &histories.Exit{Tail: pythonCrash}}}
	text := written(t, plainText, r)
	wants(t, text, "at replay (raft.py:81)", "n2 exited: exit status 1\n")
	if n := strings.Count(text, "Traceback"); n != 1 {
		t.Errorf("%d tracebacks: %s", n, text)
	}
}

// crashedAfter returns a run in which n2 panics when it is restarted after a fault with that evidence.
func crashedAfter(t *testing.T, fault, proof string) *Run {
	output := []string{"panic: the log has a gap", "", "goroutine 1 [running]:", "main.replay()", "\t/src/wal.go:81 +0x1d"}
	log := logged(900*time.Millisecond, "appends entry 7") + strings.Join(output, "\n") + "\n"
	r := withFiles(t, &Run{Verdict: "invalid", Nodes: []string{"n1", "n2"}}, map[string]string{"n2": log}, nil)
	r.Faults = histories.FaultEffects{fault: {Process: histories.ProcessEnded}}
	for i, phase := range []histories.Phase{histories.Inject, histories.TookEffect, histories.Heal} {
		f := &histories.Fault{ID: 1, Name: fault, Phase: phase, Nodes: []string{"n1", "n2"}}
		if phase == histories.TookEffect {
			f.Proof = []string{"n1: pid 6 killed, lost 9 bytes in other.log", proof}
		}
		r.History = append(r.History, histories.Event{Time: time.Duration(i+1) * time.Second, Process: histories.Nemesis, Fault: f})
	}
	const sentence = "n2 exited unexpectedly: exit status 2: panic: the log has a gap"
	exit := &histories.Exit{Code: 2, Tail: output}
	r.History = append(r.History, histories.Event{
		Time: 4 * time.Second, Process: histories.Observer, F: histories.Exited, Node: "n2", Error: sentence, Exit: exit,
	})
	r.Results = []checkers.Result{
		{Checker: "exits", Verdict: checkers.Invalid, Summary: "at 4.000 s " + sentence, Evidence: &checkers.ExitsEvidence{
			Ends: []checkers.ProcessEnd{{Node: "n2", Time: 4 * time.Second, Text: sentence, Exit: exit}},
		}},
		{Checker: "logs", Verdict: checkers.Invalid, Summary: "n2 logged a panic: " + output[0], Evidence: &checkers.LogsEvidence{
			Found: []checkers.LogLine{{Node: "n2", Number: 2, Kind: "panic", Text: output[0], After: output[1:]}},
		}},
	}
	r.Headline = verdict.Headline(r.Verdict, r.Results)
	r.Notes = []string{sentence}
	return r
}

func TestACrashAppearsOnceWithTheFilesThatLostData(t *testing.T) {
	r := crashedAfter(t, "power-failure", "n2: pid 7 killed, lost 512 bytes in raft.log and state")
	top, rest, _ := strings.Cut(written(t, WriteHTML, r), "<h2>Timeline")
	_, bottom, _ := strings.Cut(rest, `<section id="checkers">`) // the timeline names each of its signs
	lacks(t, rest, "Further violations")
	wants(t, bottom, "n2 logged a panic", "exit status 2")
	for name, report := range map[string]string{
		"page": top + bottom, "terminal": written(t, plainText, r), "summary": written(t, WriteSummary, r),
	} {
		for _, text := range []string{"the log has a gap", "In the power failure at 2.000 s, n2 lost 512 bytes in raft.log and state."} {
			if n := strings.Count(report, text); n != 1 {
				t.Errorf("the %s has %q %d times", name, text, n)
			}
		}
	}
	_, logs, _ := strings.Cut(top, "Excerpt of the logs")
	wants(t, logs, "from 1.000 s to", `appends entry 7 <span class="when">(at 0.900 s)`, "n2 has exited, with")
	lacks(t, logs, "wal.go")
}

func TestACrashNamesNoFilesIfItsNodeHasLostNothing(t *testing.T) {
	r := crashedAfter(t, "power-failure", "n2: pid 7 killed, and its disk kept everything that it had written")
	lacks(t, written(t, WriteHTML, r)+written(t, plainText, r), "In the power failure")
}

func TestAFailureSaysWhichScriptWasRunning(t *testing.T) {
	r := invalidRun(100)
	lacks(t, written(t, WriteHTML, r), "Script:")
	r.Results = append(r.Results, checkers.Result{Checker: "script", Verdict: checkers.Valid, Evidence: &checkers.Table{Text: "A node votes once"}})
	wants(t, written(t, WriteHTML, r), "Script:</strong> the run played the one that tests &#34;A node votes once&#34;.")
	wants(t, written(t, plainText, r), `script   the run played the one that tests "A node votes once"`)
}

func TestAShortenedExitKeepsItsFirstError(t *testing.T) {
	var output traceback.Traceback
	for _, text := range []string{
		"INFO started", "INFO served a request", "INFO serving", "ERROR cannot join the cluster", "INFO draining",
		"INFO drained", "ERROR cannot clean: context canceled", "INFO closing", "INFO closed", "INFO bye",
	} {
		output.Lines = append(output.Lines, traceback.Line{Text: text})
	}
	text := newCrash("n2", output).shortened().text()
	wants(t, text, "cannot join the cluster")
	lacks(t, text, "served a request")
}
