package reports

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestAnErrorThatANodeRepeatsDuringAnOutageIsQuoted(t *testing.T) {
	r := validRun(100)
	var log strings.Builder
	for i := range 60 {
		at := time.Duration(i) * 100 * time.Millisecond
		log.WriteString(logged(at, "ERROR dial tcp: connection refused"))
		if i < 25 {
			log.WriteString(logged(at, "INFO a heartbeat has failed"))
		}
		if i < 30 {
			log.WriteString(logged(at, fmt.Sprintf("ERROR failed to get log %d", i)))
		}
	}
	files := newNodeFiles(withFiles(t, r, map[string]string{"n2": log.String()}, nil).masked())
	defer files.close()
	quotes := files.repeatedLines(stall{from: time.Second, to: 6 * time.Second})
	if len(quotes) != 1 {
		t.Fatalf("got %v, want one error", quotes)
	}
	wants(t, quotes[0].String(), "n2 logged 20 lines like", "failed to get log 29")
	if quotes := files.repeatedLines(stall{from: 2500 * time.Millisecond, to: 6 * time.Second}); len(quotes) > 0 {
		t.Errorf("got %v for a later outage, want nothing", quotes)
	}
}

func TestALineThatIsNoErrorIsQuotedOnlyIfItIsPeculiarToTheStall(t *testing.T) {
	var log strings.Builder
	for i := range 60 {
		at := time.Duration(i) * 100 * time.Millisecond
		log.WriteString(logged(at, "INFO the cache has skipped a page"))
		if i >= 30 {
			log.WriteString(strings.Repeat(logged(at, "INFO got 2 rejections"), 2))
			log.WriteString(logged(at, fmt.Sprintf("INFO ignored the vote request %d", i)))
		}
	}
	files := newNodeFiles(withFiles(t, validRun(100), map[string]string{"n2": log.String()}, nil).masked())
	defer files.close()
	quotes := files.repeatedLines(stall{from: 3 * time.Second, to: 6 * time.Second})
	got := lists.Join(quotes, "; ", func(q logQuote) string { return q.Line })
	if want := "INFO ignored the vote request 59; INFO got 2 rejections"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyANodeThatHangsIsQuotedWithItsLastLine(t *testing.T) {
	log := logged(time.Second, "INFO starting") + logged(2*time.Second, "INFO not loading snapshot 7") +
		logged(7*time.Second, "INFO terminated")
	status := func(node string, isUp bool) histories.Event {
		return histories.Event{Process: histories.Observer, Type: histories.Info, Node: node, Status: &histories.Status{Up: isUp}}
	}
	for name, c := range map[string]struct {
		statuses []histories.Event
		nodes    []string
		want     string
	}{
		"it answers no poll":       {[]histories.Event{status("n1", true), status("n2", false)}, []string{"n1", "n2"}, "INFO not loading snapshot 7"},
		"it answers polls":         {[]histories.Event{status("n1", true), status("n2", true)}, []string{"n2"}, ""},
		"it alone does not serve":  {nil, []string{"n2"}, "INFO not loading snapshot 7"},
		"a quorum does not either": {nil, []string{"n1", "n2"}, ""},
	} {
		r := withFiles(t, validRun(100), map[string]string{"n2": log}, nil)
		r.History = append(c.statuses, histories.Event{Time: 8 * time.Second, Process: histories.Observer})
		files := newNodeFiles(r.masked())
		if got := files.lastWords(stall{3 * time.Second, 6 * time.Second, c.nodes}).Line; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		files.close()
	}
}

func TestTheMessagesOfAStallAreCountedByKind(t *testing.T) {
	for want, texts := range map[string][]string{
		"n1 sent n2 2 heartbeats and no append":                     {"MsgApp entries=1", "MsgHeartbeat", "MsgHeartbeat"},
		"n1 sent n2 1 heartbeat and 1 append":                       {"MsgHeartbeat", "MsgHeartbeat", "MsgApp entries=1"},
		"n1 sent n2 2 rejecting MsgVoteResp":                        {"", "MsgVoteResp rejected", "MsgVoteResp rejected"},
		"that were seen from n1 to n2 were 2 heartbeats and no app": {"", "AppendEntries term=2", "AppendEntries term=2"},
	} {
		files := &nodeFiles{run: new(Run)}
		for i, text := range texts { // The first one precedes the stall.
			files.messages = append(files.messages, loglines.PeerMessage{
				At: time.Duration(i) * time.Second, From: "n1", To: "n2", Text: text, IsReceived: strings.HasPrefix(text, "Append"),
			})
		}
		during := stall{from: time.Second, to: time.Minute}
		wants(t, fmt.Sprint(files.stallMessages(during)), want, "From 1.000 s to 2.000 s")
	}
}

func TestAnExceptionThatANodeHasSurvivedIsQuoted(t *testing.T) {
	traceback := func(message string) string {
		return "Traceback (most recent call last):\n  File \"/srv/raft.py\", line 81, in append\n    log[i]\n" + message + "\n"
	}
	refused := traceback("ConnectionRefusedError: peer")
	for name, c := range map[string]struct{ log, want string }{
		"a thread of Python": {
			traceback("KeyError: 1") + "Exception in thread Thread-2:\n" + traceback("IndexError: 7") + "serving\n",
			"n2 logged an exception in line 5 of its log: IndexError: 7, at append (/srv/raft.py:81)",
		},
		"one that was logged": {refused + "ready\n" + traceback("KeyError: 1"), "KeyError: 1"},
		"a thread of Java": {
			"Exception in thread \"raft\" java.lang.IllegalStateException: gap\n\tat a.Raft.run(Raft.java:9)\n", "gap",
		},
		"a peer that is down": {log: refused},
		"only the word":       {log: "no Exception in thread 1\n"},
	} {
		r := withFiles(t, invalidRun(100), map[string]string{"n2": c.log}, nil).masked()
		if got := fmt.Sprint(r.logQuotes()); !strings.Contains(got, c.want) || c.want == "" && got != "[]" {
			t.Errorf("%s: got %s, want %q", name, got, c.want)
		}
	}
}

func TestTheFailureOfASearchHasTheOtherFindingsOfItsRun(t *testing.T) {
	text := new(terminal)
	text.failure(1, results.Failure{Run: &crashedRun(t, false).Run})
	wants(t, text.String(), "earlier  exits: n2 exited unexpectedly")
	text = new(terminal)
	text.failure(1, results.Failure{Run: &invalidRun(100).Run})
	lacks(t, text.String(), "  also ", "  earlier ")
}

func TestNothingIsEarlierThanAViolationWhoseTimeIsUnknown(t *testing.T) {
	r := crashedRun(t, false)
	// No poll has seen these two leaders, so only the end of the run bounds their conflict.
	conflict := checkers.LeaderConflict{Term: 99}
	leaders := checkers.Result{
		Checker: "one-leader-a-term", Verdict: checkers.Invalid, Summary: "two leaders",
		Evidence: &checkers.LeadersEvidence{Conflicts: []checkers.LeaderConflict{conflict}},
	}
	exits := r.Results[len(r.Results)-1]
	r.Results = []checkers.Result{leaders, exits}
	text := new(terminal)
	text.failure(1, results.Failure{Run: &r.Run})
	lacks(t, text.String(), "  earlier ")
	wants(t, text.String(), "also     exits")
}
