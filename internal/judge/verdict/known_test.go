package verdict

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/operations"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// script is a run of one client, whose events are a second apart.
type script struct{ checkers.Run }

func (s *script) add(e histories.Event) {
	e.Index = len(s.History)
	e.Time = time.Duration(e.Index+1) * time.Second
	s.History = append(s.History, e)
}

func (s *script) do(f, node string, value int64) {
	e := histories.Event{Type: histories.Invoke, F: f, Key: "k", Node: node}
	if f == "write" {
		e.Value = histories.Int(value)
	}
	s.add(e)
	e.Type = histories.OK
	e.Value = histories.Int(value)
	s.add(e)
}

func (s *script) exit(node string, tail ...string) {
	exit := &histories.Exit{Code: 2, Tail: tail}
	s.add(histories.Event{Process: histories.Observer, Type: histories.Info, F: histories.Exited, Node: node, Exit: exit})
}

// judge returns the verdict, the kind, and the number of known findings.
func (s *script) judge(t *testing.T, list known.List, others ...checkers.Checker) (checkers.Verdict, string, int) {
	s.Nodes = []string{"n1", "n2", "n3"}
	for _, f := range []string{"write", "read"} { // a run needs a confirmed write to be valid
		s.do(f, "n1", 1)
		s.History[len(s.History)-1].Key = "other"
		s.History[len(s.History)-2].Key = "other"
	}
	s.Known = list.Has
	workload := []checkers.Checker{&linearizability.Checker{Object: linearizability.Register}, new(operations.Revisions)}
	o := Options{Known: list, Workload: workload}
	results := judging.JudgeAll(t.Context(), &s.Run, slices.Concat(o.Workload, others))
	total := 0
	for _, c := range separateKnown(t.Context(), results, withTimeline(&s.Run, nil), o).counts {
		total += c.Count
	}
	overall := judging.Overall(results)
	_, kind := TitleOf(string(overall), results, &s.Run, nil)
	return overall, kind, total
}

func TestKnownStaleReadsHideNoOtherViolationOfTheirKey(t *testing.T) {
	lagging := func() *script {
		s := new(script)
		for value := range int64(2 * maxRechecks) {
			s.do("write", "n1", value)
			if value > 0 {
				s.do("read", "n2", value-1)
			}
		}
		return s
	}
	list := known.List{{Kind: "stale-read"}}
	if verdict, _, count := lagging().judge(t, list); verdict != checkers.Valid || count == 0 {
		t.Errorf("only stale reads: %s, %d known", verdict, count)
	}
	s := lagging()
	s.do("read", "n2", 999)
	if _, kind, count := s.judge(t, list); kind != "unwritten-value" || count == 0 {
		t.Errorf("with a value that nobody wrote: %q, %d known", kind, count)
	}
	if verdict, _, _ := lagging().judge(t, known.List{{Kind: "stale-read", Match: "on n2"}}); verdict != checkers.Unknown {
		t.Errorf("with too many to look past: %s", verdict)
	}
}

func TestAPatternSelectsAmongAnomaliesOfOneKind(t *testing.T) {
	s := new(script)
	s.do("write", "n1", 1)
	s.do("write", "n1", 2)
	s.do("read", "n2", 1)
	list := known.List{{Kind: "stale-read", Match: "^Stale read on n2"}}
	if verdict, _, count := s.judge(t, list); verdict != checkers.Valid || count != 1 {
		t.Errorf("%s, %d known", verdict, count)
	}
	s.do("read", "n3", 1)
	if _, kind, count := s.judge(t, list); kind != "stale-read" || count != 1 {
		t.Errorf("with another node: %q, %d known", kind, count)
	}
}

func TestAKnownCrashHidesNoOtherCrash(t *testing.T) {
	const first = "panic: runtime error: index out of range"
	stack := func(function string) []string {
		return []string{first, "", "goroutine 1 [running]:", "main.a()", "\ta.go:1", "main.b()", "\tb.go:1", function}
	}
	list := known.List{{Kind: "crash", Match: `main\.known`}}
	for name, c := range map[string]struct {
		exits  [][]string
		logged []string // without an exit
		kind   string
		count  int
	}{
		"twice the same":              {[][]string{stack("main.known()"), stack("main.known()")}, nil, "", 2},
		"another stack":               {[][]string{stack("main.known()"), stack("main.other()")}, nil, "crash", 1},
		"the pattern in earlier text": {[][]string{append([]string{"main.known"}, stack("main.other()")...)}, nil, "crash", 0},
		"killed while it crashed":     {[][]string{stack("main.known()")}, stack("main.other()"), "panic", 1},
	} {
		s := new(script)
		s.do("write", "n1", 1)
		for _, tail := range c.exits {
			s.exit("n1", tail...)
		}
		s.Logs = map[string]string{"n1": filepath.Join(t.TempDir(), "db.log")}
		log := strings.Join(append(slices.Concat(c.exits...), c.logged...), "\n")
		if err := os.WriteFile(s.Logs["n1"], []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, kind, count := s.judge(t, list, new(processes.Exits), new(processes.Logs)); kind != c.kind || count != c.count {
			t.Errorf("%s: %q with %d known, want %q with %d", name, kind, count, c.kind, c.count)
		}
	}
}

// hinted returns the entries that the hint for a run adds to the system file.
func hinted(t *testing.T, s *script, all ...checkers.Checker) known.List {
	j := &rundir.Judgement{Results: judging.JudgeAll(t.Context(), &s.Run, all)}
	Conclude(j)
	SetTitle(j, &s.Run)
	_, lines, _ := strings.Cut(hintFor(j, withTimeline(&s.Run, nil), Options{}, nil), "file:\n")
	var file map[string]known.List
	if err := yaml.Unmarshal([]byte(lines), &file); err != nil || len(file) > 1 {
		t.Fatalf("%s: %v", lines, err)
	}
	return file["known"]
}

func TestTheHintAfterAStaleReadRelaxesOnlyReads(t *testing.T) {
	stale := func(swaps ...[2]int64) *script {
		s := new(script)
		s.do("write", "n1", 1)
		s.do("write", "n1", 2)
		s.do("read", "n2", 1)
		s.do("read", "n2", 2)
		for _, swap := range swaps {
			for _, step := range []histories.Type{histories.Invoke, histories.OK} {
				s.add(histories.Event{Type: step, F: "cas", Key: "k", Node: "n1", Value: histories.Ints(swap[0], swap[1])})
			}
		}
		return s
	}
	list := hinted(t, stale(), &linearizability.Checker{Object: linearizability.Register})
	for name, c := range map[string]struct {
		run  *script
		want checkers.Verdict
	}{
		"a correct swap":          {stale([2]int64{2, 3}), checkers.Valid},
		"two swaps of one value":  {stale([2]int64{2, 3}, [2]int64{2, 4}), checkers.Invalid},
		"a swap of the old value": {stale([2]int64{1, 3}), checkers.Invalid},
	} {
		if got, _, _ := c.run.judge(t, list); got != c.want {
			t.Errorf("%s is %s with %v", name, got, list)
		}
	}
}

func TestTheHintForAnExitHidesNoOtherExit(t *testing.T) {
	exited := func(output string) *script {
		s := new(script)
		s.do("write", "n1", 1)
		s.exit("n1", strings.Split(output, "\n")...)
		return s
	}
	outputs := []string{
		"peer.c:10: err 104\ndialing 10.0.0.1", "peer.c:77: err 104\ndialing 10.0.0.1",
		"the table is full\ndialing 10.0.0.1", "two owners\ndialing 10.0.0.1",
		"a dial failed\nthe queue is empty", "a dial failed\nthe clock went back",
		"BrokenPipeError: x\n---\ncannot vote", "BrokenPipeError: x\n---\ncannot lead",
		"KeyError: k\n  at get\nno votes", "KeyError: k\n  at get\nno terms",
		"cannot decode\na ping failed, retrying", "cannot apply\na ping failed, retrying",
	}
	for _, first := range outputs {
		list := hinted(t, exited(first), new(processes.Exits))
		for _, second := range outputs {
			got, _, _ := exited(strings.ReplaceAll(second, "0.1", "0.2")).judge(t, list, new(processes.Exits))
			if (got == checkers.Valid) != (first == second) {
				t.Errorf("%q is %s with %v", second, got, list)
			}
		}
	}
	if list := hinted(t, exited(strings.Repeat("dialing\n", 15)), new(processes.Exits)); len(list) > 0 {
		t.Errorf("output without a reason gives %v", list)
	}
}

func TestAKnownAssertionHidesNoOther(t *testing.T) {
	violating := func(messages ...string) *script {
		lines := lists.Join(messages, "\n", func(message string) string {
			return `{"antithesis_assert":{"hit":true,"assert_type":"always","message":"` + message + `"}}`
		})
		path := filepath.Join(t.TempDir(), "assertions.jsonl")
		if err := os.WriteFile(path, []byte(lines), 0o600); err != nil {
			t.Fatal(err)
		}
		return &script{checkers.Run{Assertions: map[string][]string{"n1": {path}}}}
	}
	list := hinted(t, violating("b (1)"), new(processes.Assertions))
	for other, want := range map[string]checkers.Verdict{
		"b (1)": checkers.Valid, "a": checkers.Invalid, "b (1) too": checkers.Invalid,
	} {
		if got, _, count := violating("b (1)", other).judge(t, list, new(processes.Assertions)); got != want || count != 1 {
			t.Errorf("%q is %s with %v, and %d are known", other, got, list, count)
		}
	}
}

func TestEveryKindThatACheckerNamesCanBeKnown(t *testing.T) {
	named := regexp.MustCompile(`(?:found\.Add(?:Order)?\(| Anomaly = | Guarantee = )"([^"]*\w)"`)
	kinds := Kinds()
	for _, dir := range []string{"../../../checkers", "../../checkers", "../../../workloads"} {
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			for _, match := range named.FindAllSubmatch(source, -1) {
				if kind := known.KindOf(words.Slug(string(match[1]))); !slices.Contains(kinds, kind) {
					t.Errorf("%s: describe %s in KindTopics", path, kind)
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// stuck is a checker with one finding of a class.
type stuck checkers.Class

func (stuck) Name() string { return "progress" }

func (s stuck) Check(context.Context, *checkers.Run) checkers.Result {
	found := checkers.Finding{Class: checkers.Class(s), Text: "no write succeeded"}
	return checkers.Result{Verdict: checkers.Invalid, Summary: found.Text}.WithFindings(found)
}

func TestAnEntryWithALogNeedsItsLineAndItsClass(t *testing.T) {
	for _, c := range []struct {
		kind, log string
		class     checkers.Class
		want      checkers.Verdict
	}{
		{known.Outage, "the pipeline is stuck", checkers.ClassLiveness, checkers.Valid},
		{known.Outage, "all is well", checkers.ClassLiveness, checkers.Invalid},
		{known.Outage, "the pipeline is stuck", checkers.ClassSafety, checkers.Invalid},
		{known.Any, "the pipeline is stuck", checkers.ClassSafety, checkers.Valid},
		{known.Any, "all is well", checkers.ClassSafety, checkers.Invalid},
	} {
		s := new(script)
		s.Logs = map[string]string{"n2": filepath.Join(t.TempDir(), "db.log")}
		if err := os.WriteFile(s.Logs["n2"], []byte(c.log), 0o600); err != nil {
			t.Fatal(err)
		}
		verdict, _, count := s.judge(t, known.List{{Kind: c.kind, Log: "is stuck"}}, stuck(c.class))
		if verdict != c.want || (count == 1) != (c.want == checkers.Valid) {
			t.Errorf("%+v: %s, %d known", c, verdict, count)
		}
	}
}

func TestTheShippedFindingsOfNATSCoverASecondRevisionOnlyAfterAPartition(t *testing.T) {
	list := shipped.Of("nats")
	for fault, want := range map[string]checkers.Verdict{"partition": checkers.Valid, "kill": checkers.Invalid} {
		s := new(script)
		s.do("write", "n2", 1)
		s.History[len(s.History)-1].Revision = 36
		s.do("read", "n2", 1)
		s.History[len(s.History)-1].Revision = 43
		if verdict, _, _ := s.judge(t, list.In("", []string{fault})); verdict != want {
			t.Errorf("after a %s: %s, want %s", fault, verdict, want)
		}
	}
}

func TestAKnownCrashDoesNotCountForAnEntryWhoseLogDoesNotMatch(t *testing.T) {
	list := shipped.Of("etcd") // an entry of the kind any precedes that of this crash
	s := new(script)
	s.Known = list.Has
	s.exit("n1", "panic: failed to find local ID in cluster members")
	results := judging.JudgeAll(t.Context(), &s.Run, []checkers.Checker{new(processes.Exits)})
	k := separateKnown(t.Context(), results, withTimeline(&s.Run, nil), Options{Known: list})
	if got := known.Occurred(k.counts); len(got) != 1 || !strings.Contains(got[0].Name, "21966") {
		t.Errorf("counted %v, want only etcd 21966", got)
	}
}
