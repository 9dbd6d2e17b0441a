package reports

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/judge/story"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/results"
)

// onAllNodes commits the write on every node.
const onAllNodes = "200 acknowledges n1 1 220; 210 stored n1,n2,n3 1; "

func TestTheTitleTheCauseAndTheStoryOfOneRunBlameTheSameNodeOrNone(t *testing.T) {
	const keptByN1 = "; 2500 finally-returns n1 1 2510"
	for name, c := range map[string]struct{ statements, title, step, advice string }{
		"a snapshot lacks a key": {
			"100 isolate n2; 200 acknowledges n1 1 220; 210 stored n1,n3 1; 500 isolate nobody; 600 installed n2" +
				missedByN2 + keptByN1,
			"Stale read on n2", `n2 logs "snapshot installed"`, "what a snapshot contains",
		},
		"a snapshot keeps a deleted key": {
			onAllNodes + "300 deletes n1 1 320; 600 installed n2; 2000 returns n2 1 2010",
			"Stale read on n2", "n2 answers a read with the deleted value", "replaces all",
		},
		"a start restores a faulty snapshot": {
			onAllNodes + "300 taken n2; 400 kill n2 500; 900 leads n2 2" + missedByN2,
			"Lost write on n2", `n2 logs "snapshot taken"`, "how a start combines",
		},
		"a voter has appended behind a torn record": {
			"50 torn n3 60; " + committed + "300 kill n3 400; 500 isolate n1; 900 leads n2 2" + missedByN2,
			"Lost write of key k7000001", "n3 has a torn write", "torn record",
		},
		"a snapshot before the write has no part in its loss": {
			"50 installed n2; " + committed + "300 isolate n1; 900 leads n2 2" + missedByN2,
			"Lost write of key k7000001", "n2 is seen as the leader", "how voters compare logs",
		},
		"a deposed leader has once installed a snapshot": {
			"100 isolate n1; 600 leads n2 2; 700 acknowledges n2 1 720; 750 sent n1; 800 misses n1 1 810",
			"Stale read on n1", "n1 answers a read", "confirms a read",
		},
		"a later delete is no loss": {
			onAllNodes + "2000 misses n2 1 2010; 2100 deletes n1 1 2110; 3000 finally-misses n1 1 3010",
			"Stale read on n2", "", "",
		},
		"a crash of a new member": {
			"100 remove n2 500; 600 exits n2 fatal: unknown member",
			"Unexpected exit on n2", "n2 is being added again", "",
		},
		"a start rejects an intact snapshot": {
			"400 kill n2 500; 600 exits n2 fatal: restore the snapshot: a session is newer than the store",
			"Unexpected exit on n2", "", "how a start restores it",
		},
		"a start rejects its log": {
			"400 kill n2 500; 600 exits n2 fatal: replay the log: corrupt record",
			"Unexpected exit on n2", "", "what a node writes before it answers",
		},
		"a crash of a sender": {
			"500 sent n1; 600 exits n1 fatal: the snapshot is gone",
			"Unexpected exit on n1", `n1 logs "snapshot sent"`, "",
		},
	} {
		r := execute(t, c.statements)
		cause, steps := r.Cause(), r.failureStory().Steps
		hasStep := slices.ContainsFunc(steps, func(s story.Step) bool { return strings.Contains(s.Text, c.step) })
		if r.Title != c.title || !hasStep && c.step != "" || !strings.Contains(cause.LookAt, c.advice) {
			t.Errorf("%s:\n%s", name, written(t, plainText, r))
		}
		for _, step := range steps {
			isInnocent := func(n story.Node) bool { return n.Acts && !strings.Contains(r.Title, n.Name) }
			if cause.Node != "" && step.IsWrong && slices.ContainsFunc(step.Nodes, isInnocent) {
				t.Errorf("%s: the title is %q, but a panel blames another node: %s", name, r.Title, step.Text)
			}
		}
	}
}

func TestAWriteThatOnlyOneNodeLacksIsNotBlamedOnItsLeader(t *testing.T) {
	r := execute(t, "100 isolate n1; 150 isolate n2; 200 acknowledges n1 1 220; 900 isolate nobody; "+
		"2000 misses n2 1 2010; 2500 finally-returns n1 1 2510; 2600 finally-returns n3 1 2610; 9000 finally-misses n2 1 9010")
	if !strings.Contains(r.Title, " on n2") || strings.Contains(r.Title, "Lost") || strings.Contains(r.Title, "n1") {
		t.Errorf("the title is %q", r.Title)
	}
}

func TestALossWithoutEvidenceBlamesNoNode(t *testing.T) {
	r := execute(t, committed+"300 isolate n1; 900 leads n2 2"+missedByN2)
	r.Keys = nil
	if title, _ := TitleOf(r); title != "Lost write of key k7000001" {
		t.Errorf("the title is %q", title)
	}
}

func TestAWarningStandsBesideTheVerdict(t *testing.T) {
	const warning = "a connected quorum did not serve"
	r := validRun(10)
	search := &results.Exploration{Verdict: "valid", Headline: "No violation"}
	for _, warnings := range [][]string{nil, {warning}} {
		r.Warnings, search.Warnings = warnings, warnings
		var text, page, summary strings.Builder
		err := errors.Join(WriteText(&text, search, false), WriteHTML(&page, search), WriteSummary(&summary, search))
		if err != nil {
			t.Fatal(err)
		}
		for i, report := range []string{
			written(t, plainText, r), written(t, WriteHTML, r), written(t, WriteSummary, r), text.String(), page.String(),
			summary.String(),
		} {
			header, _, _ := strings.Cut(report, "</header>")
			if strings.Contains(header, warning) != (warnings != nil) {
				t.Errorf("report %d with the warnings %q:\n%.2000s", i, warnings, header)
			}
		}
	}
}

func TestAFailureIsProvenWrongOnlyIfNoSingleOtherNodeCanBe(t *testing.T) {
	const denied = "200 denies n1 1 220; 300 returns n2 1 310"
	for statements, want := range map[string]string{
		denied: "", denied + "; 400 returns n1 1 410": "n1", denied + "; 400 returns n3 1 410": "n1",
	} {
		r := execute(t, statements)
		c := r.Cause()
		isBlamed := want != ""
		if c.Node != want || strings.HasPrefix(c.Certainty, "proven") != isBlamed || strings.Contains(r.Title, " n") != isBlamed {
			t.Errorf("%s: %s: %+v", statements, r.Title, c)
		}
	}
}

func TestAMajorityIsOneOfTheVotersAtThatTime(t *testing.T) {
	const alone = "100 isolate n1; 200 acknowledges n1 1 220; 210 stored n1 1; 600 leads n2 2" + missedByN2
	for changes, lacksMajority := range map[string]bool{"2500 remove n3 2600": true, "10 remove n2 500; 20 remove n3 500": false} {
		c := execute(t, alone+"; "+changes).Cause()
		if (c.Mechanism == evidence.CommitWithoutMajority) != lacksMajority {
			t.Errorf("with %s: %+v", changes, c)
		}
	}
}

func TestTheReasonForAnExitIsNoEventBeforeIt(t *testing.T) {
	for reason, isEvent := range map[string]bool{"panic: nil map": true, "panic: snapshot installed": false} {
		text := written(t, plainText, execute(t, "590 installed n2; 600 exits n2 "+reason))
		if strings.Contains(text, `n2 logs "snapshot installed"`) != isEvent {
			t.Errorf("%s:\n%s", reason, text)
		}
	}
}
