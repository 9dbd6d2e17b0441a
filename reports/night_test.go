package reports

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// ran is a test of a night with a run of that verdict.
func ran(system, workload, faults string, outcome results.Outcome, headline string, by ...string) results.NightTest {
	name := system + "-" + workload + "-" + faults
	verdict := string(outcome)
	if outcome == results.Foreseen {
		verdict = string(results.Invalid)
	}
	return results.NightTest{
		Name: name, System: system, Workload: workload, Faults: faults, Cluster: "local", Outcome: outcome, Took: 43 * time.Second,
		Run: &results.NightRun{Path: name + "/20261217T010203Z",
			ID: "x", Name: name, Verdict: verdict, Headline: headline, By: by, Seed: 77,
			PerSec: 987, LeaderLoss: rundir.Recoveries{Median: 612 * time.Millisecond}},
	}
}

// aNight has one of everything that a reader may meet.
func aNight() *results.Night {
	n := &results.Night{
		Started: time.Date(2026, 12, 17, 1, 0, 0, 0, time.UTC), Ended: time.Date(2026, 12, 17, 9, 0, 0, 0, time.UTC), Spent: 8 * time.Hour,
		Runs: "runs", Matrix: "ci/nightly.yaml", Command: "checker nightly --seed=20261217", Seed: 20261217, Parallel: 4,
		Machine: "AMD EPYC 9B14, 8 processors, 31 GiB", Capsize: "78f329a0c1d2", Status: 1,
		Compared: "Throughput and recovery of 41 pairs of system and workload were compared with 12 nights that ran as this one did.",
		Removed:  []string{"trimmed raftnode-queue-none/20261201T010203Z: its reports stay (18.3 MiB less)"},
		Worse:    []results.Worse{{What: "operations a second", TrendChange: results.TrendChange{System: "etcd", Series: "register", Ratio: 0.52, Confidence: 0.9991, Nights: 12, Runs: 9}}},
	}
	valid := []results.Outcome{results.Valid, results.Valid, results.Valid, results.Valid}
	for _, system := range []string{"raftnode", "etcd", "etcd-v3.5.2", "nats"} {
		for _, workload := range []string{"register", "queue", "list-transactions", "watch"} {
			for _, faults := range []string{"none", "partition", "kill", "clock"} {
				t := ran(system, workload, faults, results.Valid, "Every promise was kept: 8453 operations on 73 keys are linearizable.")
				t.Before = valid
				n.Tests = append(n.Tests, t)
			}
		}
	}
	lost := "key k17: read at 12.41 s by process 8 on n3 returned 45, but 52 had been written and acknowledged before it began"
	fresh := ran("raftnode", "register", "pause", results.Invalid, lost, "linearizability")
	fresh.Before = valid
	for _, verdict := range []string{"invalid", "valid", "invalid", "invalid", harnessFailed} {
		fresh.Again = append(fresh.Again, results.NightRun{Path: "raftnode-register-pause-again/1", Verdict: verdict})
	}
	alike := ran("raftnode", "contention", "pause", results.Invalid, lost, "linearizability")
	alike.Before = []results.Outcome{results.Valid, results.Invalid}
	old := ran("etcd-v3.5.2", "register", "pause", results.Invalid, "n2 and n4 hold different states after the same 4,112 entries", "state-agreement")
	old.Before = []results.Outcome{results.Invalid, results.Invalid}
	known := ran("nats", "register", "disk", results.Invalid, "lost writes", "linearizability")
	known.Quarantine = &results.Quarantine{Until: "2027-01-31", Issue: "https://example.org/issues/7"}
	healed := ran("nats", "queue", "disk", results.Valid, "Every promise was kept.")
	healed.Quarantine = &results.Quarantine{Until: "2027-01-31", Issue: "https://example.org/issues/8"}
	healed.Before = []results.Outcome{results.Invalid, results.Invalid}
	expired := ran("etcd", "lock", "clock", results.Invalid, "two clients held lock l3 at 4.1 s", "locks")
	expired.Quarantine = &results.Quarantine{Until: "2026-12-16", Issue: "https://example.org/issues/9", Expired: true}
	expired.Before = []results.Outcome{results.Invalid}
	undecided := ran("etcd", "queue", "pause", results.Unknown, "2 of 3 planned faults did not land", "faults")
	undecided.Before = valid
	broken := results.NightTest{Name: "nats-bank-kill", System: "nats", Workload: "bank", Faults: "kill", Outcome: results.Failed, Took: time.Minute}
	for range 2 {
		broken.Failed = append(broken.Failed, results.NightRun{Verdict: harnessFailed, Headline: "start n3: port 12044 is taken"})
	}
	retried := ran("nats", "set", "kill", results.Valid, "Every promise was kept.")
	retried.Failed = broken.Failed[:1]
	foreseen := ran("redis-sentinel", "register", "partition", results.Foreseen, "key k1: lost", "linearizability")
	foreseen.Before = []results.Outcome{results.Foreseen, results.Missed, results.Foreseen}
	n.Tests = append(n.Tests, alike, fresh, old, known, healed, expired, undecided, broken, retried, foreseen)
	for _, faults := range []string{"none", "partition", "kill", "clock"} {
		n.Tests = append(n.Tests, results.NightTest{Name: "rqlite-register-" + faults, System: "rqlite", Workload: "register", Faults: faults})
	}
	return n
}

func drawn(t *testing.T, n *results.Night) (page, summary, junit, text string) {
	t.Helper()
	var b [4]bytes.Buffer
	n.Page = "index.html"
	for i, err := range []error{WriteHTML(&b[0], n), WriteSummary(&b[1], n), WriteJUnit(&b[2], n), WriteText(&b[3], n, false)} {
		if err != nil {
			t.Fatal(i, err)
		}
	}
	return b[0].String(), b[1].String(), b[2].String(), b[3].String()
}

func TestANightSaysFirstWhatIsNewAndHowOftenItComes(t *testing.T) {
	n := aNight()
	page, summary, _, text := drawn(t, n)
	if got, want := n.Headline(), "4 of 73 tests failed, 1 new; 1 undecided; 1 harness failure."; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	for name, report := range map[string]string{"page": page, "summary": summary, "text": text} {
		report = strings.ReplaceAll(strings.ReplaceAll(report, `\`, ""), "<wbr>", "")
		if failures, rest, _ := strings.Cut(report, "\nINVALID"); name == "text" {
			// A terminal has the verdict between the failures and the notes.
			verdict, notes, _ := strings.Cut(rest, "\n")
			report = verdict + failures + notes
			lacks(t, rest, "raftnode-register-pause")
		}
		at := -1
		for _, want := range []string{"4 of 73 tests failed", "raftnode-register-pause", "3 of 4", "etcd-lock-clock", "etcd-v3.5.2-register-pause", "quarantine of etcd-lock-clock expired on 2026-12-16", "nats-queue-disk is quarantined", "by a factor of 0.5", "4 tests not run"} {
			next := strings.Index(report[at+1:], want)
			if next < 0 {
				t.Fatalf("%s: %q is not there, or not after what matters more:\n%s", name, want, report)
			}
			at += 1 + next
		}
	}
	if !strings.Contains(page, `href="../../raftnode-register-pause/20261217T010203Z/report.html"`) {
		t.Error("no link to the report of a failure")
	}
}

func TestTheNightsJUnitCountsWhatCounts(t *testing.T) {
	_, _, junit, _ := drawn(t, aNight())
	var all testsuites
	if err := xml.Unmarshal([]byte(junit), &all); err != nil {
		t.Fatal(err)
	}
	tests, failures, errors, skipped := 0, 0, 0, 0
	for _, suite := range all.Suites {
		tests, failures, errors = tests+suite.Tests, failures+suite.Failures, errors+suite.Errors
		for _, c := range suite.Cases {
			if c.Skipped != nil {
				skipped++
			}
		}
	}
	// Skipped are two in quarantine and four not run.
	if got, want := fmt.Sprint(tests, failures, errors, skipped), "78 4 2 6"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestAGreenNightAndOneWithoutTestsSayDifferentThings(t *testing.T) {
	n := &results.Night{Ended: time.Now(), Tests: []results.NightTest{ran("etcd", "set", "none", results.Valid, "fine")}}
	if got := n.Headline(); got != "1 test passed." {
		t.Error(got)
	}
	undecided := ran("etcd", "set", "kill", results.Unknown, "too few operations")
	for want, tests := range map[string][]results.NightTest{
		"1 test passed; 1 undecided.": {n.Tests[0], undecided}, "No test passed; 2 undecided.": {undecided, undecided},
	} {
		if got := (&results.Night{Tests: tests}).Headline(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	n.Tests[0] = results.NightTest{Name: "etcd-set-none"}
	if got := n.Headline(); got != "No test ran." {
		t.Error(got)
	}
}

func TestNothingThatANightNamesBecomesMarkup(t *testing.T) {
	hostile := "<script>alert(1)</script>\x1b[2J](javascript:x) | `x`"
	n := aNight()
	bad := ran(hostile, "register", "none", results.Invalid, hostile, hostile)
	bad.Quarantine = &results.Quarantine{Until: hostile, Issue: "javascript:alert(1)", Expired: true}
	bad.Again = []results.NightRun{{Path: "javascript:alert(1)", Verdict: string(checkers.Invalid)}}
	bad.Failed = []results.NightRun{{Path: `x" onclick="y`, Headline: hostile}}
	n.Tests = append(n.Tests, bad)
	n.Notes, n.Machine, n.Command, n.Removed = []string{hostile}, hostile, hostile, []string{hostile}
	page, summary, junit, text := drawn(t, n)
	if strings.Contains(page, "<script") || strings.Contains(page, `href="javascript`) || strings.Contains(page, `" onclick="`) {
		t.Error("the page holds markup of a name")
	}
	summary, _, _ = strings.Cut(summary, "Rerun:") // what follows is code, which shows all as it is
	summary = regexp.MustCompile("(?m)^- (rerun|report): `` .* ``$").ReplaceAllString(summary, "")
	if strings.Contains(summary, "<script") || strings.Contains(strings.ReplaceAll(summary, `\]`, ""), "](javascript") || strings.Contains(text, "\x1b") || strings.Contains(junit, "\x1b") {
		t.Errorf("markup or control characters:\n%s\n%s", summary, text)
	}
}

func TestAWarningOfEverySearchOfANightAppearsOnce(t *testing.T) {
	n := aNight()
	for i, own := range []string{"the first is slow", "the second is slow"} {
		n.Tests[i].Searches = []results.SearchSummary{{Verdict: "valid", Warnings: []string{"the disk is full", own}}}
	}
	_, _, _, text := drawn(t, n)
	for _, want := range []string{"the disk is full", "the first is slow", "the second is slow"} {
		if strings.Count(text, want) != 1 {
			t.Errorf("want %q once:\n%s", want, text)
		}
	}
}
