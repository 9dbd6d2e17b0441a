package lab

import (
	"bytes"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/subtests"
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

func TestTheExitStatusOfALabIsItsVerdict(t *testing.T) {
	const valid, invalid, unknown = rundir.StatusValid, rundir.StatusInvalid, rundir.StatusUnknown
	for name, c := range map[string]struct {
		searches                 []rundir.Status
		hasFailed, isInterrupted bool
		want                     rundir.Status
		showsOutput              bool
	}{
		"all held":                   {searches: []rundir.Status{valid}, want: valid},
		"a violation":                {searches: []rundir.Status{unknown, invalid, valid}, hasFailed: true, want: invalid},
		"too few rules":              {searches: []rundir.Status{unknown}, hasFailed: true, want: unknown},
		"an early end":               {searches: []rundir.Status{valid}, hasFailed: true, want: unknown, showsOutput: true},
		"an interruption":            {searches: []rundir.Status{valid}, isInterrupted: true, want: unknown},
		"a failure and an early end": {searches: []rundir.Status{invalid}, isInterrupted: true, want: invalid},
		"a test of the course":       {hasFailed: true, want: invalid, showsOutput: true},
	} {
		var output, shown bytes.Buffer
		for _, status := range c.searches {
			search := &results.Exploration{Dir: t.TempDir(), Status: int(status), Verdict: status.String()}
			err := errors.Join(publish.SearchPage(search), subtests.Write(&output, subtests.Result{Search: search.Dir}))
			if err != nil {
				t.Fatal(err)
			}
		}
		w := &watcher{out: &shown}
		for line := range strings.Lines(output.String() + "--- FAIL: TestCapsizeRules\n") {
			w.read(line)
		}
		_, status, err := new(Lab).conclude(w, c.hasFailed, c.isInterrupted)
		if status != c.want || err != nil || strings.Contains(shown.String(), "--- FAIL") != c.showsOutput {
			t.Errorf("%s: the status is %s, want %s: %v\n%s", name, status, c.want, err, &shown)
		}
	}
}

func FuzzTheOutputOfGoTest(f *testing.F) {
	f.Add(`=== CAPSIZE {"Search":"a"}`)
	f.Add("--- FAIL: TestCapsizeRules")
	f.Fuzz(func(t *testing.T, line string) {
		var shown bytes.Buffer
		w := &watcher{out: &shown}
		w.read(line)
		w.release()
		if _, isResult := subtests.Read(line); !isResult && shown.String() != line+"\n" {
			t.Errorf("the line %q is shown as %q", line, &shown)
		}
	})
}
