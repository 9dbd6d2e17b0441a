package mutants

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/reports"
)

// unchanged returns a patch that changes a comment of the node, and nothing that a checker could detect.
func unchanged(t *testing.T, root string) []byte {
	t.Helper()
	const name = "raftnode/kv/kv.go"
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	first, _, _ := strings.Cut(string(text), "\n")
	return fmt.Appendf(nil, "--- a/%[1]s\n+++ b/%[1]s\n@@ -1 +1 @@\n-%[2]s\n+%[2]s // the same\n", name, first)
}

func TestPowerTellsDetectedMissedAndAccusedApart(t *testing.T) {
	testenv.Slow(t)
	root := filepath.Join("..", "..", "..")
	corpus, err := Load(filepath.Join(root, "ci", "mutants"), []string{"local-reads"})
	if err != nil {
		t.Fatal(err)
	}
	found := corpus[0]
	accused, same, valid := found, found, found
	accused.Name, accused.Correct, accused.Breaks = "accused", "a wrong claim", ""
	same.Name, same.Patch = "same", unchanged(t, root)
	valid.Name, valid.Correct, valid.Breaks, valid.Patch = "valid", "only a comment differs", "", same.Patch
	broken := found
	broken.Name, broken.Patch = "broken", bytes.Replace(found.Patch, []byte("\n+"), []byte("\n+undefined() // "), 2)
	power := &Power{
		Corpus: []Mutant{found, accused, same, valid, broken}, Root: root, Runs: t.TempDir(), Seed: 1, Seeds: 3,
		Budget: 10 * time.Minute, Parallel: 1, Progress: func(int, reports.Mutant) {}, Out: io.Discard,
	}
	table, err := power.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if err := reports.WritePowerText(&text, table); err != nil {
		t.Fatal(err)
	}
	wrong := make(map[string]bool)
	for _, m := range table.Mutants {
		wrong[m.Name] = m.Wrong()
		if (m.Problem != "") != (m.Name == "broken") {
			t.Errorf("%s: problem %q", m.Name, m.Problem)
		}
	}
	if len(wrong) != 5 || wrong["local-reads"] || !wrong["accused"] || !wrong["same"] || wrong["valid"] {
		t.Errorf("wrong are %v\n%s", wrong, &text)
	}
	for _, want := range []string{"accused: ACCUSED: ", "same: MISSED: ", "1 of 2 mutants detected", "1 of 2 correct variants valid"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("the text lacks %q:\n%s", want, &text)
		}
	}
}

func TestAMutantOfTheServerAloneIsNotSimulated(t *testing.T) {
	changes := func(file string) string { return "--- a/raftnode/" + file + "\n+++ b/raftnode/" + file + "\n" }
	for patch, want := range map[string]bool{
		changes("server/loop.go") + changes("transport/peer.go"): true,
		changes("server/loop.go") + changes("raft/log.go"):       false,
	} {
		if got := (&Mutant{Patch: []byte(patch)}).realOnly(); got != want {
			t.Errorf("%s: only real runs: %t, want %t", patch, got, want)
		}
	}
}

func TestABlackBoxIsSearchedForAMutantOfTheTracesOnlyIfItIsNamed(t *testing.T) {
	row := &reports.Mutant{Visible: toTraces}
	if (&Power{BlackBox: true}).searchesForReal(row) || (&Power{Named: true}).searchesForReal(row) {
		t.Error("real runs search for a mutant that clients are not known to see")
	}
	if !(&Power{BlackBox: true, Named: true}).searchesForReal(row) {
		t.Error("a black box is not searched for a mutant that was named")
	}
}
