package reports

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/pictures"
)

func written(t testing.TB, write func(io.Writer, *Run) error, r *Run) string {
	t.Helper()
	var b bytes.Buffer
	if err := write(&b, r); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func wants(t testing.TB, text string, all ...string) {
	t.Helper()
	for _, want := range all {
		if !strings.Contains(text, want) {
			t.Errorf("it lacks %q", want)
		}
	}
}

func lacks(t testing.TB, text string, all ...string) {
	t.Helper()
	for _, unwanted := range all {
		if strings.Contains(text, unwanted) {
			t.Errorf("it holds %q", unwanted)
		}
	}
}

// To look at the pages: REPORT_PAGES=DIR go test ./reports -run Drawn
func TestRunsOfEveryVerdictAreDrawn(t *testing.T) {
	testenv.Slow(t)
	dir := os.Getenv("REPORT_PAGES")
	for name, r := range map[string]*Run{
		"valid": validRun(45_000), "invalid": invalidRun(45_000), "small": invalidRun(900), "unknown": unknownRun(20_000),
		"failed": failedRun(), "empty": {}, "hostile": hostileRun(hostile), "many": manyViolations(120),
	} {
		page := written(t, WriteHTML, r)
		if dir == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(dir, name+".html"), []byte(page), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// manyViolations is a run in which so many keys have no legal order.
func manyViolations(n int) *Run {
	r := invalidRun(900)
	violations := checkers.Find[*checkers.LinearizabilityEvidence](r.Results[0]).Violations
	for i := 1; i < n; i++ {
		v := violations[0]
		v.Key = fmt.Sprintf("other%d", i)
		violations = append(violations, v)
	}
	r.violate(violations...)
	return r
}

func TestAValidPageSaysWhatWasTestedAndAccusesNobody(t *testing.T) {
	page := written(t, WriteHTML, validRun(2000))
	if !slices.ContainsFunc(gathered(t, validRun(2000)).Incidents, func(m pictures.Incident) bool { return m.Text == "final reads" }) {
		t.Error("the time axis does not show the final reads")
	}
	wants(t, page, "VALID: raftnode-register", "No violation found", "checker run --config",
		"1: partition leader n1", "leader, term 4", "paused: pause", "probes: 12 of 12 open pairs", "all healed", "p99")
	lacks(t, page, "INVALID", "Why:", "Not checked", ">part of the proof</text>", "Next violation")
}

func TestAnInvalidPageExplainsTheViolation(t *testing.T) {
	page := written(t, WriteHTML, invalidRun(2000))
	wants(t, page, "INVALID: raftnode-register", "Why: key <code>k17</code> is not linearizable", "a stale read", "These 4 operations alone",
		"B: cas 100045 → 100052, indeterminate", "D: read → 100045 on n1", "✗ violation", "key k17: violation at 13.330 s",
		"fail: no leader", ">part of the proof</text>")
}

func TestAnUnknownPageSaysWhatWasNotCheckedAndWhy(t *testing.T) {
	page := written(t, WriteHTML, unknownRun(2000))
	wants(t, page, "UNKNOWN: raftnode-register", "Not checked", "key k3, 512 operations: the time limit", "did not take effect: set the clock of n3")
	lacks(t, page, "Why:")
}

func TestWhatASystemGivesNoCheckerToJudgeIsNotSaidToHold(t *testing.T) {
	r := validRun(100)
	r.Results = append(r.Results, (&processes.Logs{}).Check(t.Context(), &checkers.Run{}))
	r.Results[len(r.Results)-1].Checker = "logs"
	for want, write := range map[string]func(io.Writer, *Run) error{
		"<strong>logs</strong>: no node&#39;s log was kept":           WriteHTML,
		`<skipped message="not checked: no node&#39;s log was kept">`: WriteJUnit,
		"The check needs the nodes&#39; logs.</skipped>":              WriteJUnit,
		` skipped="1" `: WriteJUnit,
		"Skipped, since the run has no input for them: logs.": WriteSummary,
		"– skipped  logs: needs the nodes' logs":              func(w io.Writer, r *Run) error { return WriteText(w, r, false) },
	} {
		if got := written(t, write, r); !strings.Contains(got, want) {
			t.Errorf("%s is missing", want)
		}
	}
}

func TestALongNoteLeavesTheFirstScreenToTheVerdict(t *testing.T) {
	r := validRun(100)
	r.Notes = []string{"n5 ended; its last log lines:\n  one\n  two"}
	wants(t, written(t, WriteHTML, r), r.Notes[0]) // a few lines need no click
	r.Notes[0] += strings.Repeat("\n  more", 6)
	wants(t, written(t, WriteHTML, r), `its last log lines:<details><summary>8 more lines</summary>`)
}

func TestAPageOfAFailedHarnessSaysWhatFailed(t *testing.T) {
	page := written(t, WriteHTML, failedRun())
	wants(t, page, "HARNESS FAILED", "no space left on device", "Nothing was recorded.", "No checker ran.")
}

func TestTwoLeadersOfATermAreShown(t *testing.T) {
	r := validRun(200)
	r.Results[1].Verdict, r.Results[1].Summary = checkers.Invalid, "term 2 had 2 leaders"
	checkers.Find[*checkers.LeadersEvidence](r.Results[1]).Conflicts = []checkers.LeaderConflict{{Term: 2, Claims: []checkers.Leadership{{Term: 2, Node: "n2", Source: "n2/trace.jsonl:3783"}, {Term: 2, Node: "n4", Source: "n4/trace.jsonl:99"}}}}
	r.Verdict = "invalid"
	wants(t, written(t, WriteHTML, r), "Why: one-leader-a-term", "Term 2 had 2 leaders", "n4/trace.jsonl:99")
}

func TestANodeThatEndedByItselfIsMarkedInItsLane(t *testing.T) {
	r := validRun(200)
	r.History = append(r.History, histories.Event{Index: len(r.History), Time: fixtureSpan, Process: histories.Observer, Type: histories.Info, F: "exit", Node: "n3", Error: "panic: index out of range"})
	wants(t, written(t, WriteHTML, r), ">process exited</text>", "process exited: panic: index out of range")
}

func TestManyViolationsAreListedAndTheRestCounted(t *testing.T) {
	page := written(t, WriteHTML, manyViolations(120))
	wants(t, page, "Further violations", ">other100<", "15 more violations omitted")
	if n := strings.Count(page, `class="diagram"`); n != violationsDrawn {
		t.Errorf("%d violations are drawn, want %d", n, violationsDrawn)
	}
}

func TestTheHeadlineIsTheWorstThingThatIsKnown(t *testing.T) {
	results := []checkers.Result{
		{Verdict: checkers.Valid, Summary: "9 operations are linearizable", Evidence: &checkers.LinearizabilityEvidence{}},
		{Verdict: checkers.Unknown, Summary: "a fault\nmissed"}, {Verdict: checkers.Invalid, Summary: "two leaders"},
	}
	for status, want := range map[string]string{
		"valid": "No violation found: 9 operations are linearizable.", "unknown": "a fault missed", "invalid": "two leaders",
		harnessFailed: "The harness failed: this run is no evidence about the system.",
	} {
		if got := verdict.Headline(status, results); got != want {
			t.Errorf("the headline of %s is %q, want %q", status, got, want)
		}
	}
	if got := verdict.Headline("unknown", nil); strings.Contains(got, "No violation") {
		t.Errorf("a run that nothing checked is praised: %q", got)
	}
}

// A correct system may not survive some faults: what comes of them is shown, and accuses nobody.
func TestAViolationThatAFaultExplainsAccusesNobody(t *testing.T) {
	run := invalidRun(500)
	for i := range run.Results {
		if run.Results[i].Verdict == checkers.Invalid {
			run.Results[i].Beyond = "amnesia on n2"
		}
	}
	run.Verdict = "unknown"
	run.Headline = verdict.Headline(run.Verdict, run.Results)
	if want := "After amnesia on n2, which a correct system may not survive: key k17: read"; !strings.HasPrefix(run.Headline, want) {
		t.Errorf("headline %q, want %q", run.Headline, want)
	}
	if got := written(t, WriteAnnotations, run); !strings.HasPrefix(got, "::warning ") || strings.Contains(got, "::error ") {
		t.Errorf("annotations:\n%s", got)
	}
	wants(t, written(t, WriteJUnit, run), `failures="0"`)
	wants(t, written(t, WriteHTML, run), "UNKNOWN", "amnesia on n2", "<h2>Why")
	if by := (rundir.Digest{}).Judged(run.Verdict, run.Headline, run.Results).By; !slices.Contains(by, "linearizability") {
		t.Errorf("the digest names %q", by)
	}
}

func TestTheTextEndsWithTheVerdict(t *testing.T) {
	run := invalidRun(500)
	for i := range checkers.Find[*checkers.LinearizabilityEvidence](run.Results[0]).Violations {
		checkers.Find[*checkers.LinearizabilityEvidence](run.Results[0]).Violations[i].Situation = &checkers.Situation{Faults: []string{"pause n3 (from 12.1 s on)"}, Leaders: []string{"n3 in term 2", "n4 in term 3 from 13.0 s"}}
	}
	lacks(t, written(t, plainText, run), "✓ valid")
	complete := new(terminal)
	complete.everything(run.masked())
	text := complete.String()
	wants(t, text, "active faults: pause n3 (from 12.1 s on)\n")
	order := []int{
		strings.Index(text, "✓ valid    "), strings.Index(text, "exits, liveness, faults"), strings.Index(text, "measured   "),
		strings.Index(text, "✗ invalid  linearizability"), strings.Index(text, "\nINVALID  Non-linearizable read on n1"),
		strings.Index(text, "these operations are not"), strings.Index(text, "key k17: read at 13.320 s"), strings.Index(text, "report   "),
	}
	if order[0] != 2 || !slices.IsSorted(order) {
		t.Errorf("places %v in\n%s", order, text)
	}
	wants(t, text, "these operations are not linearizable (key k17)",
		"B      12.296 s – never         process 9002 n1     cas 100045 → 100052", "report   runs/raftnode-register/20261123T073537Z/report.html", "rerun    checker run --config")
	lacks(t, text, "\x1b")
	wants(t, written(t, colouredText, invalidRun(500)), red+"INVALID"+plainColour)
}

func parsed(t *testing.T, r *Run) (suite testsuite) {
	t.Helper()
	var all testsuites
	if err := xml.Unmarshal([]byte(written(t, WriteJUnit, r)), &all); err != nil {
		t.Fatal(err)
	}
	if len(all.Suites) != 1 {
		t.Fatalf("there are %d suites", len(all.Suites))
	}
	return all.Suites[0]
}

func TestJUnitCountsInvalidAsFailureAndTheRestAsErrors(t *testing.T) {
	for name, c := range map[string]struct {
		run                     *Run
		tests, failures, errors int
	}{
		"valid":          {validRun(100), 6, 0, 0},
		"invalid":        {invalidRun(100), 6, 1, 0},
		"unknown":        {unknownRun(100), 6, 0, 2},
		"harness failed": {failedRun(), 1, 0, 1},
		"nothing known":  {&Run{Verdict: "unknown"}, 1, 0, 1},
		"hostile":        {hostileRun(hostile), 9, 3, 2},
	} {
		suite := parsed(t, c.run)
		if suite.Tests != c.tests || suite.Failures != c.failures || suite.Errors != c.errors || len(suite.Cases) != c.tests {
			t.Errorf("%s: %d tests, %d failures, %d errors, want %d, %d, %d", name, suite.Tests, suite.Failures, suite.Errors, c.tests, c.failures, c.errors)
		}
	}
	suite := parsed(t, invalidRun(100))
	first := suite.Cases[0]
	if first.Name != "linearizability" || first.Failure == nil || !strings.Contains(first.Failure.Text, "a stale read") || first.Failure.Type != "invalid" {
		t.Errorf("the failed case is %+v", first)
	}
	wants(t, suite.Out, "INVALID  Non-linearizable read", "rerun    checker run")
}

// The form is that of Ant's JUnit task, whose schema names every element's attributes and the
// order of elements. Jenkins, GitLab and what reads reports for GitHub take it too.
func TestJUnitHasTheFormOfAntsSchema(t *testing.T) {
	attributes := map[string]string{
		"testsuites": "", "testsuite": "package id name timestamp hostname tests failures errors time", "properties": "", "property": "name value",
		"testcase": "classname name time", "failure": "message type", "error": "message type", "system-out": "", "system-err": "",
	}
	for _, r := range []*Run{validRun(100), invalidRun(100), unknownRun(100), failedRun(), {Verdict: "unknown"}} {
		var order []string
		for decoder := xml.NewDecoder(strings.NewReader(written(t, WriteJUnit, r))); ; {
			token, err := decoder.Token()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			element, isStart := token.(xml.StartElement)
			if !isStart {
				continue
			}
			var names []string
			for _, attribute := range element.Attr {
				names = append(names, attribute.Name.Local)
				if attribute.Value == "" && attribute.Name.Local != "value" && attribute.Name.Local != "message" {
					t.Errorf("%s has an empty %s", element.Name.Local, attribute.Name.Local)
				}
			}
			if want, known := attributes[element.Name.Local]; !known || strings.Join(names, " ") != want {
				t.Errorf("<%s> has the attributes %v, want %s", element.Name.Local, names, want)
			}
			if name := element.Name.Local; len(order) == 0 || order[len(order)-1] != name {
				order = append(order, name)
			}
		}
		order = slices.DeleteFunc(order, func(name string) bool { return name == "failure" || name == "error" })
		if got := strings.Join(slices.Compact(order), " "); got != "testsuites testsuite properties property testcase system-out system-err" {
			t.Errorf("the elements come in the order %s", got)
		}
	}
}

func TestTheNamesOfTestCasesAreTheSameEveryNight(t *testing.T) {
	tonight, lastNight := invalidRun(100), validRun(300)
	lastNight.Seed, lastNight.ID, lastNight.Dir = 99, "other", "runs/other"
	for i, c := range parsed(t, tonight).Cases {
		if other := parsed(t, lastNight).Cases[i]; c.Name != other.Name || c.Class != other.Class {
			t.Errorf("%s %s was %s %s", c.Class, c.Name, other.Class, other.Name)
		}
	}
}

func TestTheSummaryTellsWhyAndHowToDoItAgain(t *testing.T) {
	summary := written(t, WriteSummary, invalidRun(500))
	if !strings.HasPrefix(summary, "## ✗ INVALID: raftnode-register\n\n**Non-linearizable read on n1") {
		t.Errorf("it begins with %.100q", summary)
	}
	wants(t, summary, "cas 100045 → 100052", "Faults of the run: partition leader n1 (3.029 s to 5.225 s)", "```sh\nchecker run --config", "| ✗ invalid | linearizability | Non-linearizable", "✓ No violation found by ", "seed 5")
	lacks(t, summary, "| ✓ valid | faults")
	wants(t, written(t, WriteSummary, failedRun()), "HARNESS FAILED", "- harness: start n3", "No fault of the nemesis took effect.")
}

func TestWhatXMLCannotHoldIsLeftOut(t *testing.T) {
	if got := xmlText("a\x00\x1b\r\u0085b\ufffe\uffffc\t\n"); got != "a\u0085bc\t\n" {
		t.Errorf("%q is left", got)
	}
}

// longPage is the report of a run that no page can hold whole: each of its errors is another, and
// they are spread evenly over time and latency.
var longPage = sync.OnceValue(func() string {
	r := validRun(2000)
	random := rand.New(rand.NewPCG(1, 2)) // not for secrets
	said := make([]byte, 100)
	for i := range 40_000 {
		for j := range said {
			said[j] = 'a' + byte(random.IntN(26))
		}
		call := time.Duration(i) * 700 * time.Microsecond
		e := histories.Event{Time: call, Process: 100_000 + i, Type: histories.Invoke, F: "write", Key: "k1", Value: histories.Int(int64(i)), Node: "n1"}
		r.History = append(r.History, e)
		e.Time, e.Type, e.Error = min(call+time.Microsecond<<(i%24), fixtureSpan), histories.OK+histories.Type(i%3), string(said)
		r.History = append(r.History, e)
	}
	var page strings.Builder
	if err := WriteHTML(&page, readStale(r)); err != nil {
		panic(err)
	}
	return page.String()
})

func TestThePageStaysSmallHoweverLongTheRun(t *testing.T) {
	testenv.Slow(t)
	if size := len(longPage()); size > 3_000_000 {
		t.Errorf("a page of %d bytes", size)
	}
}

func TestTheSameRunGivesTheSamePage(t *testing.T) {
	first, again := written(t, WriteHTML, invalidRun(12_000)), written(t, WriteHTML, invalidRun(12_000))
	if first != again {
		t.Error("two pages of one run differ")
	}
}

func TestDurationsAreHuman(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "0 ns", 999: "999 ns", 12 * time.Microsecond: "12 µs", 999_499: "999 µs", 999_600: "1.0 ms", 3_200_000: "3.2 ms", 99_949_999: "99.9 ms", 99_960_000: "100 ms",
		999_499_999: "999 ms", 999_600_000: "1.00 s", 12_410_000_000: "12.41 s", 125 * time.Second: "2 min 5 s", 65 * time.Minute: "1 h 5 min", -3_200_000: "−3.2 ms",
	} {
		if got := duration(d); got != want {
			t.Errorf("duration(%d ns) = %q, want %q", d, got, want)
		}
	}
	for n, want := range map[int]string{0: "0", 999: "999", 1000: "1,000", 1234567: "1,234,567", -1000: "-1,000", -100: "-100"} {
		if got := grouped(n); got != want {
			t.Errorf("grouped(%d) = %q, want %q", n, got, want)
		}
	}
}

func BenchmarkWriteHTML(b *testing.B) {
	for _, operations := range []int{45_000, 2_800_000} {
		r := invalidRun(operations)
		b.Run(fmt.Sprint(len(r.History)/2), func(b *testing.B) {
			var page bytes.Buffer
			for b.Loop() {
				page.Reset()
				if err := WriteHTML(&page, r); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(page.Len())/(1<<20), "MiB")
		})
	}
}

func TestAFailedStartIsToldOnce(t *testing.T) {
	const why = "no Docker engine answers"
	run := &Run{Verdict: harnessFailed, Headline: "The harness failed, so this run says nothing of the system: " + why, Harness: []string{why, "n1: bye"}}
	run.Results = []checkers.Result{{Checker: "exits", Verdict: checkers.Valid}}
	var out strings.Builder
	if err := WriteText(&out, run, false); err != nil {
		t.Fatal(err)
	}
	if text := out.String(); strings.Count(text, why) != 1 || !strings.Contains(text, "n1: bye") || strings.Contains(text, "exits") {
		t.Errorf("%s", text)
	}
}
