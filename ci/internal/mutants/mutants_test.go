package mutants

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/script/rules"
)

const sample = `Breaks: reads are answered without asking anybody
Source: etcd 0.4.1, Consul #54
Caught-by: linearizability
Workload: register
Nemesis: partition, pause

--- a/raftnode/raft/read.go
+++ b/raftnode/raft/read.go
@@ -1 +1 @@
-old
+new
`

func TestAMutantIsAHeaderAndAPatch(t *testing.T) {
	m, err := parse("local-reads", []byte(sample))
	if err != nil {
		t.Fatal(err)
	}
	if m.Name != "local-reads" || !m.Expected() || len(m.Nemesis) != 2 || m.Nemesis[1] != "pause" {
		t.Errorf("parsed %+v", m)
	}
	if !strings.HasPrefix(string(m.Patch), "--- a/raftnode") {
		t.Errorf("the patch begins with %.20q", m.Patch)
	}
}

func TestAMutantNeedsCheckersOrAReason(t *testing.T) {
	for name, text := range map[string]string{
		"no patch":              strings.Split(sample, "---")[0],
		"unknown key":           "Colour: red\n" + sample,
		"not key: value":        "hello\n" + sample,
		"unknown key of a plan": "Plan: {colour: red}\n" + sample,
		"no Breaks":             strings.Replace(sample, "Breaks", "Source", 1),
		"no promise":            strings.Replace(sample, "Caught-by", "Source", 1),
	} {
		if _, err := parse("m", []byte(text)); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestEveryHeaderDescribesAValidSearch(t *testing.T) {
	corpus, err := Load(filepath.Join("..", "..", "mutants"), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range corpus {
		o := m.Search(false)
		if err := harness.Validate(&o.Plan); err != nil {
			t.Errorf("%s: %v", m.Name, err)
		}
		if _, known := rules.Named(o.Rule); o.Rule != "" && !known {
			t.Errorf("%s: there is no script %s", m.Name, o.Rule)
		}
	}
}

func TestTheMutantsOfEachDirectoryShareOneProgram(t *testing.T) {
	testenv.Slow(t)
	root := filepath.Join("..", "..", "..")
	for _, dir := range directories {
		corpus, err := Load(filepath.Join(root, "ci", "mutants", dir), nil)
		if err == nil {
			_, err = combine(t.Context(), corpus, root)
		}
		if err != nil {
			t.Error(err)
		}
	}
}

func TestAMutantBuilds(t *testing.T) {
	testenv.Slow(t)
	root := filepath.Join("..", "..", "..")
	corpus, err := Load(filepath.Join(root, "ci", "mutants"), []string{"local-reads"})
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "new")
	program, err := corpus[0].Build(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 1 || filepath.Join(dir, left[0].Name()) != program {
		t.Errorf("built %s, and left %v (%v)", program, left, err)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(sample))
	f.Add([]byte("a: b\n--- "))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := parse("fuzz", data)
		if err == nil && (m.Breaks == "" || len(m.Patch) == 0) {
			t.Errorf("accepted %q", data)
		}
	})
}
