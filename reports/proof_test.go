package reports

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
)

var fixtureStart = time.Date(2026, 12, 17, 18, 34, 52, 0, time.UTC)

// withFiles gives the nodes of a run logs and traces.
func withFiles(t testing.TB, r *Run, logs, traces map[string]string) *Run {
	t.Helper()
	r.Dir, r.Started, r.Ended = t.TempDir(), fixtureStart, fixtureStart.Add(fixtureSpan)
	write := func(texts map[string]string, name string) map[string]string {
		paths := make(map[string]string)
		for node, text := range texts {
			path := filepath.Join(r.Dir, "nodes", node, name)
			if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			paths[node] = path
		}
		return paths
	}
	r.Logs, r.Traces = write(logs, "db.log"), write(traces, "trace.jsonl")
	return r
}

// logged is a line of a log, so long after the run began.
func logged(at time.Duration, text string) string {
	return fixtureStart.Add(at).Format("2006/01/02 15:04:05.000000 ") + text + "\n"
}

// traced is a line of a trace, likewise.
func traced(at time.Duration, seq int, node, event string) string {
	return fmt.Sprintf(`{"seq":%d,"time":%d,"inc":1,"node":%q,%s}`+"\n", seq, fixtureStart.Add(at).UnixNano(), node, event)
}

func TestWhatTheNodesWroteStandsSideBySideByTime(t *testing.T) {
	at := 13330 * time.Millisecond // when the fixture's violation was complete
	r := withFiles(t, invalidRun(300), map[string]string{
		"n1": logged(time.Second, "long before") + logged(at, "at the moment of n1") + "goes on\n" + logged(20*time.Second, "long after"),
		"n3": logged(at+time.Millisecond, "at the moment of n3"),
		"n4": "this log tells no times\n",
	}, map[string]string{"n1": traced(time.Second, 1, "n1#1", `"ev":"term","t":3`) + traced(at, 2, "n1#1", `"ev":"campaign","t":4`)})
	view := &pageData{Run: r, Faults: r.faultViews()}
	files := newNodeFiles(r)
	defer files.close()
	view.prove(files)
	m := view.Violations[0].Excerpt
	said := func(column int) (texts []string) {
		for _, row := range m.Rows {
			if !row.Before {
				for _, e := range row.Cells[column].Entries {
					texts = append(texts, fmt.Sprintf("%s:%d %s", e.File, e.Line, e.Text))
				}
			}
		}
		return texts
	}
	want := []string{"nodes/n1/db.log:2 at the moment of n1", "nodes/n1/db.log:3 goes on", "nodes/n1/trace.jsonl:2 requests votes in term 4"}
	if got := said(1); !slices.Equal(got, want) {
		t.Errorf("of n1: %q, want %q", got, want)
	}
	if got := said(2); len(got) != 1 || !strings.Contains(got[0], "at the moment of n3") {
		t.Errorf("of n3: %q", got)
	}
	if len(m.Nodes) != 3 || m.Nodes[2].Trouble != "no timestamps in the log; no trace" {
		t.Errorf("the columns are %+v, want those of the three nodes with lines", m.Nodes)
	}
	wants(t, written(t, WriteHTML, r), `<a href="nodes/n1/db.log#L2" tabindex="-1">2</a>`, "D: process 9001 → n1: read → 100045 returns, ok", "long before", "this log tells no times", "The proof begins earlier, at 12.290 s",
		`A: process 9001: write 100045 starts <span class="when">(at 12.290 s)`, "partition n1 n5 | n2 n3 n4 has taken effect")
	lacks(t, written(t, WriteHTML, r), "long after")
}

func TestARunWithoutFilesHasItsProofAllTheSame(t *testing.T) {
	r := withFiles(t, invalidRun(300), map[string]string{"n1": ""}, nil)
	r.Logs["n2"], r.Logs["n3"] = filepath.Join(r.Dir, "none.log"), r.Dir
	page := written(t, WriteHTML, r)
	wants(t, page, "These 4 operations alone")
	lacks(t, page, "Logs at the time")
}

func TestOnlyFilesOfTheRunAreLinkedTo(t *testing.T) {
	files := newNodeFiles(&Run{Dir: "/runs/x"})
	for path, want := range map[string]string{
		"/runs/x/nodes/n1/db.log": "nodes/n1/db.log", "/runs/x/nodes/a b?#/db.log": "nodes/a%20b%3F%23/db.log",
		"": "", "/etc/passwd": "", "/runs/y/db.log": "", "nodes/n1": "",
	} {
		if got := files.link(path); got != want {
			t.Errorf("%s is linked to as %q, want %q", path, got, want)
		}
	}
}

func TestWhatContradictsLeadsBackInTime(t *testing.T) {
	v := checkers.Find[*checkers.LinearizabilityEvidence](invalidRun(300).Results[0]).Violations[0]
	v.Order = []checkers.Precedence{
		{From: 2, To: 3, Kind: checkers.ByRealTime, Why: "it had ended"},
		{From: 3, To: 2, Kind: checkers.ReadWrite, Why: "it found what was replaced", Contradicts: true},
	}
	view := viewViolation(v)
	if len(view.Diagram.Arrows) != 2 || view.Cycle != nil {
		t.Fatalf("%d arrows, a cycle: %t", len(view.Diagram.Arrows), view.Cycle != nil)
	}
	ends := func(i int) (from, to float64) {
		var x, y, mx, my float64
		if _, err := fmt.Sscanf(view.Diagram.Arrows[i].D, "M%g %gQ%g %g %g", &from, &y, &mx, &my, &x); err != nil {
			t.Fatalf("%s: %v", view.Diagram.Arrows[i].D, err)
		}
		return from, x
	}
	if from, to := ends(0); from >= to {
		t.Errorf("the order of time leads from %g to %g", from, to)
	}
	if from, to := ends(1); from <= to || view.Diagram.Arrows[1].Class != "against" {
		t.Errorf("the contradiction leads from %g to %g", from, to)
	}
	v.Order[0].To = 77
	if view := viewViolation(v); len(view.Order) > 0 {
		t.Error("a step leads to an operation that is not there")
	}
}

// skewed is a run with a write skew, in keys of that name.
func skewed(key string) *Run {
	r := validRun(300)
	txn := func(process int, call time.Duration, read, add string) histories.Operation {
		micros := histories.Micros(histories.Micro{F: "r", Key: read}, histories.Micro{F: "append", Key: add, Value: histories.Int(7)})
		return histories.Operation{Process: process, F: checkers.Txn, Node: "n1", Input: micros, Output: micros, Type: histories.OK, Call: call, Return: call + time.Second, Invoked: process, Returned: process + 10}
	}
	r.Results[0] = checkers.Result{Checker: "transactions", Evidence: &checkers.FindingsEvidence{}}
	checkers.Find[*checkers.FindingsEvidence](r.Results[0]).Violations = []checkers.Violation{{
		Kind: "G2-item", Explanation: "none can come first", At: 3 * time.Second, Core: []histories.Operation{txn(1, time.Second, key+"1", key+"2"), txn(2, 2*time.Second, key+"2", key+"1")},
		Order: []checkers.Precedence{
			{From: 0, To: 1, Kind: checkers.ReadWrite, Key: key + "1", Values: "7 unseen", Why: "T1 did not see 7"},
			{From: 1, To: 0, Kind: checkers.ReadWrite, Key: key + "2", Values: "7 unseen", Why: "T2 did not see 7"},
		},
	}}
	r.Results[0].Verdict, r.Results[0].Summary, r.Verdict = checkers.Invalid, "not serializable: none can come first", "invalid"
	r.Headline = verdict.Headline(r.Verdict, r.Results)
	return r
}

func TestAnomaliesHaveTheirCommonNames(t *testing.T) {
	for kind, want := range map[string]string{"G-single": "a read skew", "G-single-realtime": "a read skew, by real-time order", "lost-update": "", "": "", "-process": ""} {
		if got := meaning(kind); got != want {
			t.Errorf("%s is %q, want %q", kind, got, want)
		}
	}
}

func TestACycleOfTransactionsIsDrawnWithWhatItRestsOn(t *testing.T) {
	page := written(t, WriteHTML, skewed("x"))
	wants(t, page, "Why: G2-item, a write skew", "T1  process 1 on n1", "read x1: nothing; append 7 to x2", "1  rw: the next one overwrote what this one read, key x1: 7 unseen", "2  rw: the next one overwrote what this one read, key x2: 7 unseen",
		"✗ closes the cycle", "T1 did not see 7")
	lacks(t, page, "One lane a process")
}

// promiseBroken is a run whose node n2 became leader twice over, by traces of such members.
func promiseBroken(t testing.TB, to string) *Run {
	const at = 5 * time.Second
	r := withFiles(t, validRun(300), nil, map[string]string{
		"n1": traced(at, 1, "n1#1", `"ev":"term","t":2`) + traced(at+time.Millisecond, 2, "n1#1", fmt.Sprintf(`"ev":"voteSend","t":2,"to":%q,"granted":true`, to)),
		"n2": traced(at-time.Millisecond, 1, "n2#2", `"ev":"campaign","t":2`) + traced(at+2*time.Millisecond, 2, "n2#2", `"ev":"leader","t":2,"voters":["n1#1"]`),
	})
	event := func(seq uint64, node string, after time.Duration, kind invariants.Kind) invariants.Event {
		return invariants.Event{Seq: seq, Incarnation: 1, Node: node, Owner: node, Time: fixtureStart.Add(at + after).UnixNano(), Kind: kind, Term: 2}
	}
	broken := invariants.Violation{
		Invariant: invariants.VoteQuorum, Name: invariants.VoteQuorum.Name(), Explanation: "n2 was not elected",
		Events: []invariants.Event{event(2, "n2", 2*time.Millisecond, invariants.Leader), event(2, "n1", time.Millisecond, invariants.VoteSend)},
	}
	again := broken
	again.Explanation = "nor was it later"
	r.Results = append(r.Results, checkers.Result{Checker: "raft-invariants", Verdict: checkers.Invalid, Summary: "I3: n2 was not elected (and 1 more violations)", Evidence: &checkers.InvariantsEvidence{
		Report: invariants.Report{Violations: []invariants.Violation{broken, again}}, NotTested: []invariants.Invariant{invariants.Snapshots},
	}})
	r.Verdict = "invalid"
	r.Headline = verdict.Headline(r.Verdict, r.Results)
	return r
}

func TestABrokenPromiseOfRaftIsDrawnWithItsCauses(t *testing.T) {
	r := promiseBroken(t, "n2#2")
	files := newNodeFiles(r)
	defer files.close()
	views := files.invariantsOf(checkers.Find[*checkers.InvariantsEvidence](r.Results[len(r.Results)-1]).Report)
	if len(views) != 1 || len(views[0].Others) != 1 {
		t.Fatalf("%d promises", len(views))
	}
	var got []string
	for _, h := range views[0].Events {
		got = append(got, fmt.Sprintf("%s %s:%d %t", h.Node, h.Text, h.Number, h.Guilty))
	}
	want := []string{"n2 requests votes in term 2:1 false", "n1 enters term 2:1 false", "n1 votes for n2 in term 2:2 true", "n2 becomes leader of term 2, elected by n1:2 true"}
	if !slices.Equal(got, want) {
		t.Errorf("events %q, want %q", got, want)
	}
	wants(t, written(t, WriteHTML, r), "Raft's invariant I3, leader elected by a quorum, is violated", "✗ becomes leader of term 2, elected by n1", `href="nodes/n1/trace.jsonl#L2">trace:2`,
		"1 further example for this invariant<", "nor was it later", "leaders", "not checked in this run: I14 (snapshots)")
	r.Traces = nil
	checkers.Find[*checkers.InvariantsEvidence](r.Results[len(r.Results)-1]).Report.Violations[0].Events[1].Time = 0
	wants(t, written(t, WriteHTML, r), "✗ becomes leader of term 2, elected by nobody", ">no time<")
}

// A killed node leaves its trace in two files: frames, and a tail with the newest lines.
func TestACompressedTraceIsProofLikeAPlainOne(t *testing.T) {
	r := promiseBroken(t, "n2#2")
	text, err := os.ReadFile(r.Traces["n1"])
	if err != nil {
		t.Fatal(err)
	}
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	first := bytes.IndexByte(text, '\n') + 1
	frames := encoder.EncodeAll(text[:first], nil)
	r.Traces["n1"] += ".zst"
	for path, data := range map[string][]byte{
		r.Traces["n1"]: frames, r.Traces["n1"] + ".tail": fmt.Appendf(nil, `{"follows":"trace.jsonl.zst","bytes":%d}`+"\n%s", len(frames), text[first:]),
	} {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	wants(t, written(t, WriteHTML, r), "✗ becomes leader of term 2, elected by n1", `href="nodes/n1/trace.jsonl.zst#L2">trace:2`, `href="nodes/n2/trace.jsonl#L2">trace:2`, "checker trace DIR NODE")
}

func TestNothingThatNodesWriteBecomesMarkup(t *testing.T) {
	pages := func(text string) (list []string) {
		stories := withFiles(t, invalidRun(200), map[string]string{"n1": logged(13330*time.Millisecond, text), "n3": logged(13330*time.Millisecond, text+"\n"+text)}, map[string]string{"n1": text})
		v := &checkers.Find[*checkers.LinearizabilityEvidence](stories.Results[0]).Violations[0]
		v.Order = []checkers.Precedence{{From: 0, To: 1, Kind: checkers.PrecedenceKind(text), Key: text, Values: text, Why: text}}
		v.Situation = &checkers.Situation{Faults: []string{text}, Leaders: []string{text}}
		stories.Release, stories.Environment = text, []Field{{text, text}}
		return []string{written(t, WriteHTML, stories), written(t, WriteHTML, skewed(text)), written(t, WriteHTML, promiseBroken(t, text))}
	}
	hostilePages, harmless := pages(hostile), pages("harmless")
	for i, page := range hostilePages {
		got, want := tags(page), tags(harmless[i])
		for _, tag := range []string{"script", "img", "style", "iframe", "link", "meta", "object", "form"} {
			if got[tag] != want[tag] {
				t.Errorf("page %d has %d <%s>, %d with harmless text", i, got[tag], tag, want[tag])
			}
		}
		if strings.Contains(page, "\u202e") {
			t.Errorf("page %d holds what turns the direction of text", i)
		}
	}
}

func TestTheProofStaysSmallHoweverMuchTheNodesWrite(t *testing.T) {
	testenv.Slow(t)
	var log, trace strings.Builder
	for i := range 8_000 {
		at := 13*time.Second + time.Duration(i)*50*time.Microsecond
		log.WriteString(logged(at, strings.Repeat("a long line ", 40)))
		trace.WriteString(traced(at, i+1, "n1", fmt.Sprintf(`"ev":"campaign","t":%d`, i+1)))
	}
	r := manyViolations(120)
	plain := len(written(t, WriteHTML, r))
	logs, traces := make(map[string]string), make(map[string]string)
	for _, node := range r.Nodes {
		logs[node], traces[node] = log.String(), trace.String()
	}
	if more := len(written(t, WriteHTML, withFiles(t, r, logs, traces))) - plain; more > 350<<10 || more < 10<<10 {
		t.Errorf("logs and traces take %d bytes of the page", more)
	}
}
