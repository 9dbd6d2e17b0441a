package regress

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestTheCorpusCanBeRead(t *testing.T) {
	cases, err := Load("../../../ci/regress", nil)
	if err != nil || len(cases) == 0 {
		t.Fatalf("%d cases: %v", len(cases), err)
	}
	for _, c := range cases {
		if c.Plan.Name != "regress-"+c.Name || c.Found == "" {
			t.Errorf("%+v", c)
		}
		if c.Control == nil {
			continue
		}
		control := c.ControlPlan()
		if control.System == c.Plan.System && control.SystemVersion == c.Plan.SystemVersion && slices.Equal(control.NodeEnv, c.Plan.NodeEnv) {
			t.Errorf("%s: the control is the system with the bug", c.Name)
		}
	}
	if _, err := Load("../../../ci/regress", []string{"no-such-bug"}); err == nil || !strings.Contains(err.Error(), cases[0].Name) {
		t.Error(err)
	}
	if _, err := Load(t.TempDir(), nil); err == nil {
		t.Error("an empty directory is a corpus")
	}
}

func TestTheDocsListEveryCase(t *testing.T) {
	text, err := os.ReadFile("../../../docs/real-bugs.md")
	if err != nil {
		t.Fatal(err)
	}
	cases, err := Load("../../../ci/regress", nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		// Of a pseudo-version, the table has only the beginning of the commit.
		release := c.Plan.SystemVersion[strings.LastIndex(c.Plan.SystemVersion, "-")+1:]
		release = release[:min(len(release), 7)]
		isListed := slices.ContainsFunc(strings.Split(string(text), "\n"), func(row string) bool {
			return strings.HasSuffix(row, "| `"+c.Name+"` |") && strings.Contains(row, release)
		})
		if !isListed {
			t.Errorf("docs/real-bugs.md lacks a row with the plan %s and the release %s", c.Name, release)
		}
	}
}

func TestAnInvalidCaseIsRejected(t *testing.T) {
	const good = "about: a\nlink: l\nby: [leaders]\nbudget: 1m\n"
	if _, err := parse("x", "", []byte(good)); err != nil {
		t.Error(err)
	}
	for text, says := range map[string]string{
		"about: a\n":                             "want about, link, by and budget",
		good + "plan: {nodes: 0}\n":              "for nodes",
		good + "plan: {nods: 3}\n":               "nods",
		good + "control: {system-version: v1}\n": "for system-version",
		good + "signs: [{files: a}]\n":           "sign 1: want files, and either",
		good + "signs: [{files: a, has: '('}]\n": "sign 1: error parsing regexp",
		good + "control: {}\n":                   "control: want another",
	} {
		if _, err := parse("x", "", []byte(text)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", says, err)
		}
	}
}

func TestOnlyARunWithAllSignsShowsTheBug(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"n1.log": "started\n", "n2.log": "started\npanic: no snapshot\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	panics := Sign{Files: "*.log", Has: "(?m)^panic: .* snapshot"}
	for name, c := range map[string]struct {
		signs []Sign
		want  bool
	}{
		"no sign":                 {nil, true},
		"one of the files has it": {[]Sign{panics}, true},
		"no file has it":          {[]Sign{panics, {Files: "*.log", Has: "defragment"}}, false},
		"all files lack it":       {[]Sign{panics, {Files: "*.log", Lacks: "defragment"}}, true},
		"only one file lacks it":  {[]Sign{{Files: "*.log", Lacks: "panic"}}, false},
		"there is no such file":   {[]Sign{{Files: "history.jsonl", Lacks: "panic"}}, false},
	} {
		if got := (Case{Signs: c.signs}).HasSigns(dir); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestALostSnapshotOfEtcdCountsForNoOtherBug(t *testing.T) {
	cases, err := Load("../../../ci/regress", []string{"etcd-13766", "etcd-14685", "etcd-snapshot-rename"})
	if err != nil {
		t.Fatal(err)
	}
	const (
		installed = "closed old backend file\nstarting an etcd server\n"
		leftOver  = installed + "found unexpected non-snap file; skipping 0000000000000065.snap.db\n"
		skipped   = leftOver + "Skipping snapshot backend\n"
		crash     = `{"f":"power-failure"}`
		maintain  = `{"f":"maintain"}`
	)
	for _, run := range []struct{ log, history, want string }{
		{installed, crash, "etcd-13766"},
		{installed, maintain, "etcd-14685"},
		{skipped, crash, "etcd-snapshot-rename"},
		{leftOver, crash, ""},
		{leftOver, maintain, ""},
	} {
		dir := t.TempDir()
		err := os.CopyFS(dir, fstest.MapFS{
			"plan.yaml":       {Data: []byte("nodes: 3\n")},
			"history.jsonl":   {Data: []byte(run.history)},
			"nodes/n1/db.log": {Data: []byte(run.log)},
		})
		if err != nil {
			t.Fatal(err)
		}
		var counted []string
		for _, c := range cases {
			if c.HasSigns(dir) {
				counted = append(counted, c.Name)
			}
		}
		if got := strings.Join(counted, " "); got != run.want {
			t.Errorf("%q after %s counts for %q, want %q", run.log, run.history, got, run.want)
		}
	}
}
