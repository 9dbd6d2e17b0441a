package reports

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/run/story"
)

// onAllNodes commits the write on every node.
const onAllNodes = "200 acknowledges n1 1 220; 210 stored n1,n2,n3 1; "

func TestTheTitleTheCauseAndTheStoryNameOneNodeAndItsLastChange(t *testing.T) {
	const keptByN1 = "; 2500 finally-returns n1 1 2510"
	for name, c := range map[string]struct{ statements, title, step, advice string }{
		"a snapshot lacks a key": {
			"100 isolate n2; 200 acknowledges n1 1 220; 210 stored n1,n3 1; 500 isolate nobody; 600 installed n2" +
				missedByN2 + keptByN1,
			"Stale read on n2 after it installed a snapshot", "n2 installs a snapshot", "what a snapshot contains",
		},
		"a snapshot keeps a deleted key": {
			onAllNodes + "300 deletes n1 1 320; 600 installed n2; 2000 returns n2 1 2010",
			"Stale read on n2 after it installed a snapshot", "n2 answers a read with the deleted value", "replaces all",
		},
		"a start restores a faulty snapshot": {
			onAllNodes + "300 taken n2; 400 kill n2 500; 900 leads n2 2" + missedByN2,
			"Lost write on n2 after its restart from a snapshot", "n2 takes a snapshot", "how a start combines",
		},
		"a voter has appended behind a torn record": {
			"50 torn n3 60; " + committed + "300 kill n3 400; 500 isolate n1; 900 leads n2 2" + missedByN2,
			"Lost write on n3 after it had a torn write", "n3 has a torn write", "torn record",
		},
		"a snapshot before the write has no part in its loss": {
			"50 installed n2; " + committed + "300 isolate n1; 900 leads n2 2" + missedByN2,
			"Lost write after n2 was elected without it", "n2 is elected", "how voters compare logs",
		},
		"a deposed leader has once installed a snapshot": {
			"100 isolate n1; 600 leads n2 2; 700 acknowledges n2 1 720; 750 sent n1; 800 misses n1 1 810",
			"Stale read on n1 while it was partitioned", "n1 answers a read", "confirms a read",
		},
		"a later delete is no loss": {
			onAllNodes + "2000 misses n2 1 2010; 2100 deletes n1 1 2110; 3000 finally-misses n1 1 3010",
			"Stale read on n2", "", "",
		},
		"a crash of a new member": {
			"100 remove n2 500; 600 exits n2 fatal: unknown member",
			"Unexpected exit on n2 after it was added again", "n2 is added again", "change of the members",
		},
		"a crash of a sender": {
			"500 sent n1; 600 exits n1 fatal: the snapshot is gone",
			"Unexpected exit on n1 after it sent a snapshot", "n1 sends a snapshot", "how a leader sends",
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
			if step.IsWrong && slices.ContainsFunc(step.Nodes, isInnocent) {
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

func TestDifferentCrashesGetDifferentAdviceOrNone(t *testing.T) {
	advice := make(map[string]bool)
	for _, message := range []string{"the snapshot exists", "the snapshot is too old", "index out of range"} {
		advice[execute(t, "500 installed n2; 600 exits n2 fatal: "+message).Cause().Advice()] = true
	}
	if len(advice) != 3 || advice[""] {
		t.Errorf("the advice is %v", advice)
	}
	const routine = "100 taken n2; 200 taken n2; 300 taken n2; 590 taken n2; "
	for _, statements := range []string{"", routine, "10 installed n2; 4000 leads n1 1; "} {
		r := execute(t, statements+"4100 exits n2 fatal: index out of range")
		if c := r.Cause(); c.LookAt != "" || r.Title != "Unexpected exit on n2" {
			t.Errorf("after %q: %s: %+v", statements, r.Title, c)
		}
	}
}

func TestAWarningStandsBesideTheVerdict(t *testing.T) {
	const warning = "a connected quorum did not serve"
	r := validRun(10)
	search := &Exploration{Verdict: "valid", Headline: "No violation"}
	for _, warnings := range [][]string{nil, {warning}} {
		r.Warnings, search.Warnings = warnings, warnings
		var text, page, summary strings.Builder
		err := errors.Join(search.WriteText(&text, false), search.WriteHTML(&page), search.WriteSummary(&summary))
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
