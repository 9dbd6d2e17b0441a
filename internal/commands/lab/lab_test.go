package lab

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/script/checklist"
	"github.com/capsize-raft/capsize/internal/search/subtests"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/reports"
)

func treeWith(t *testing.T, texts map[string]string) string {
	t.Helper()
	root, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	module := make(map[string][]byte)
	for name, text := range texts {
		module[name] = []byte(text)
	}
	if err := writeModule(root, module); err != nil {
		t.Fatal(err)
	}
	return root
}

func TestTheRaftIsFoundUnlessSeveralTreesHaveOne(t *testing.T) {
	const raft = "package raft\nfunc Make() {}"
	root := treeWith(t, map[string]string{
		"one/labs/src/raft/r.go": raft, "one/labs/src/labrpc/l.go": "", "one/tool/main.go": raft,
		"two/a/src/raft/r.go": raft, "two/a/src/labrpc/l.go": "", "two/b/src/raft1/r.go": raft, "two/b/src/labrpc/l.go": "",
	})
	for dir, want := range map[string]string{
		"one": "one/labs/src/raft", "one/labs/src": "one/labs/src/raft", "two": "", "two/b": "two/b/src/raft1", "none": "",
	} {
		if got := strings.TrimPrefix(Find(filepath.Join(root, dir)), root+"/"); got != want {
			t.Errorf("in %s it is %q, want %q", dir, got, want)
		}
	}
}

func TestOnlyATreeThatIsNoModuleIsCopied(t *testing.T) {
	for name, c := range map[string]struct {
		goMod, imported, want string
		isCopied              bool
	}{
		"a module":                       {"module 6.5840", "6.5840/labrpc", "6.5840/labrpc", false},
		"relative imports":               {"", "../labrpc", "course/labrpc", true},
		"relative imports in a module":   {"module mine", "../labrpc", "mine/labrpc", true},
		"the imports of GOPATH":          {"", "labrpc", "course/labrpc", true},
		"a module whose go.mod has gone": {"", "6.824/labrpc", "course/labrpc", true},
	} {
		texts := map[string]string{
			"src/raft/r.go":        "\ufeffpackage raft\r\nimport (\"log\"; rpc `" + c.imported + "`)\r\nvar s = \"../labrpc\"",
			"src/labrpc/l.go":      "package labrpc\nimport \"" + strings.Replace(c.imported, "labrpc", "labgob", 1) + `"`,
			"src/labrpc/l_test.go": "package labrpc", "src/labgob/g.go": "package labgob",
			"src/log/l.go": "package log", "go/src/log/l.go": "package log",
		}
		if c.goMod != "" {
			texts["src/go.mod"] = c.goMod
		}
		root := treeWith(t, texts)
		dir := filepath.Join(root, "src", "raft")
		module, isCopied, err := treeOf(dir, filepath.Join(root, "src", "go.mod"), filepath.Join(root, "go")).asModule(dir)
		names := slices.Sorted(maps.Keys(module))
		if err != nil || isCopied != c.isCopied || !slices.Equal(names, []string{"go.mod", "labgob/g.go", "labrpc/l.go", "raft/r.go"}) {
			t.Fatalf("%s: copied is %t, with the files %q (%v)", name, isCopied, names, err)
		}
		want := "//line " + dir + "/r.go:1:1\npackage raft\r\nimport (\"log\"; rpc \"" + c.want + "\")\r\nvar s = \"../labrpc\""
		if got := string(module["raft/r.go"]); c.isCopied && got != want {
			t.Errorf("%s: the copy is %q, want %q", name, got, want)
		}
	}
}

func ruleResult(rule string, result checklist.Result, failure *subtests.Failure) subtests.Result {
	return subtests.Result{Rule: rule, Line: checklist.Line{Result: result}, Failure: failure, Tests: 1}
}

func TestALabEndsWithItsVerdictAndEachDistinctFailure(t *testing.T) {
	held := ruleResult("late-vote", checklist.Held, nil)
	missed := ruleResult("late-append", checklist.NotReached, nil)
	failed := func(title string, status rundir.Status) subtests.Result {
		failure := &subtests.Failure{Signature: title, Title: title, Status: status, Output: title + ".log", Repeat: "again"}
		return ruleResult("lost-append", checklist.NotReached, failure)
	}
	crash, other, hang := failed("Crash", rundir.StatusInvalid), failed("Other", rundir.StatusInvalid), failed("Hang", rundir.StatusUnknown)
	for name, c := range map[string]struct {
		results    []subtests.Result
		incomplete string
		want       []string
	}{
		"all held":                   {[]subtests.Result{held}, "", []string{"\nVALID  1 rule: 1 held", "-- -run TestCapsizeSearch"}},
		"too few held":               {[]subtests.Result{held, missed}, "", []string{"\nUNKNOWN  Too few rules"}},
		"only the setup ran":         {[]subtests.Result{{Tests: 1}}, "", []string{"\nUNKNOWN  No rule was tested"}},
		"an interruption":            {[]subtests.Result{held}, "it was interrupted", []string{"\nUNKNOWN  The test is incomplete"}},
		"a failure outside a rule":   {[]subtests.Result{held, held, held, crash}, "", []string{"\nINVALID  Crash\n", "report   Crash.log"}},
		"a failure and an early end": {[]subtests.Result{crash}, "it was interrupted", []string{"\nINVALID  Crash\n", "incomplete"}},
		"a hang":                     {[]subtests.Result{held, held, held, hang}, "", []string{"\nUNKNOWN  Hang\n"}},
		"a search":                   {[]subtests.Result{{Verdict: tally.Verdict{Reason: "No violation"}}}, "", []string{"\nVALID  No violation"}},
		"a repeated failure": {
			[]subtests.Result{hang, crash, other, crash}, "", []string{"\nINVALID  3 distinct failures", "2. Crash", "in 2 tests", "3. Other"},
		},
	} {
		var output, text bytes.Buffer
		w := &watcher{out: &text, sum: newSum(&Lab{})}
		for _, result := range c.results {
			if err := subtests.Write(&output, result); err != nil {
				t.Fatal(err)
			}
		}
		for line := range strings.Lines(output.String() + "--- FAIL: TestCapsizeRules\n") {
			w.read(line)
		}
		err := reports.WriteText(&text, w.sum.conclude(c.incomplete), false)
		for _, want := range c.want {
			if err != nil || !strings.Contains(text.String(), want) || strings.Contains(text.String(), "FAIL") {
				t.Errorf("%s: want %q (%v) in\n%s", name, want, err, &text)
			}
		}
	}
}

func TestTheExitStatusOfALabIsItsVerdict(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	held := ruleResult("late-vote", checklist.Held, nil)
	failed := func(status rundir.Status) subtests.Result {
		return ruleResult("lost-append", checklist.NotReached, &subtests.Failure{Title: "Failure", Status: status})
	}
	for name, c := range map[string]struct {
		results   []subtests.Result
		hasFailed bool
		want      rundir.Status
	}{
		"all held":        {[]subtests.Result{held}, false, rundir.StatusValid},
		"a violation":     {[]subtests.Result{held, failed(rundir.StatusInvalid)}, true, rundir.StatusInvalid},
		"a hang":          {[]subtests.Result{held, failed(rundir.StatusUnknown)}, true, rundir.StatusUnknown},
		"too few rules":   {[]subtests.Result{ruleResult("late-vote", checklist.NotReached, nil)}, true, rundir.StatusUnknown},
		"an early end":    {[]subtests.Result{held}, true, rundir.StatusUnknown},
		"a course's test": {nil, true, rundir.StatusInvalid},
	} {
		w := &watcher{out: new(bytes.Buffer), sum: newSum(&Lab{})}
		for _, result := range c.results {
			w.sum.add(result)
		}
		if _, status, err := w.finish(c.hasFailed); status != c.want || err != nil {
			t.Errorf("%s: the status is %s, want %s: %v", name, status, c.want, err)
		}
	}
}

func TestStacksAreCondensedToTheLinesOfTheStudent(t *testing.T) {
	stack := func(state, node, file string) string {
		return "goroutine 7 [" + state + ", synctest bubble 1, node " + node + "]:\ntime.Sleep(0x1)\n\truntime/time.go:3 +0x1\n" +
			"p.f()\n\t" + file + " +0x2\ncreated by course/raft.Make in goroutine 1\n\tcourse/raft/raft.go:99 +0x3\n\n"
	}
	stacks := stack("sleep (durable)", "n2", "/home/a b/raft/vote.go:12") + stack("sleep (durable)", "n1", "course/raft/vote.go:12") +
		stack("chan receive (durable)", "n1", "capsize/simulation/lab/store.go:5") + stack("sync.Mutex.Lock", "n3", "course/raft/raft.go:7")
	const want = "  vote.go:12 (sleep) on n1 and n2\n  raft.go:7 (sync.Mutex.Lock) on n3\n"
	if got := waitingPlaces(stacks, filepath.Join(os.TempDir(), "raft")); got != want {
		t.Errorf("the places are\n%s, want\n%s", got, want)
	}
}

func FuzzTheOutputOfGoTest(f *testing.F) {
	f.Add(`=== CAPSIZE {"Rule":"late-vote","Line":{"Result":"held"},"Failure":{"Signature":"a","Status":1}}`)
	f.Fuzz(func(t *testing.T, line string) {
		if result, _ := subtests.Read(line); result.Failure != nil && result.Failure.Dir != "" {
			t.Skip("the input could name files outside of its directory")
		}
		var text bytes.Buffer
		w := &watcher{out: &text, sum: newSum(&Lab{})}
		w.read(line)
		if err := reports.WriteText(&text, w.sum.conclude(""), false); err != nil {
			t.Error(err)
		}
	})
}
