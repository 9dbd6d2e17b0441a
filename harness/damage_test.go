package harness

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/capsize-raft/capsize/checkers"
)

// copyRun copies a run directory. Without its inventory the copy is like a run of an earlier release.
func copyRun(t *testing.T, dir Directory, inventory bool) Directory {
	t.Helper()
	copied := t.TempDir()
	err := os.CopyFS(copied, os.DirFS(string(dir)))
	if !inventory {
		err = errors.Join(err, os.Remove(filepath.Join(copied, "inventory.json")))
	}
	if err != nil {
		t.Fatal(err)
	}
	return Directory(copied)
}

// editLines replaces the lines of a file, which keep their line ends.
func editLines(t *testing.T, path string, edit func(lines [][]byte) [][]byte) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err == nil && len(data) > 0 {
		err = os.WriteFile(path, bytes.Join(edit(slices.Collect(bytes.Lines(data))), nil), 0o644)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
}

// compressTrace replaces the trace of a node by zstd frames of 100 lines.
func compressTrace(t *testing.T, dir Directory, node string) {
	t.Helper()
	path := filepath.Join(dir.Node(node), "trace.jsonl")
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	editLines(t, path, func(lines [][]byte) (frames [][]byte) {
		for chunk := range slices.Chunk(lines, 100) {
			frames = append(frames, encoder.EncodeAll(bytes.Join(chunk, nil), nil))
		}
		return frames
	})
	if err := errors.Join(encoder.Close(), os.Rename(path, path+".zst")); err != nil {
		t.Fatal(err)
	}
}

// damageFile damages a random file of a run, and says how. Only with an inventory can a checker notice the subtle
// kinds: a changed digit, or the loss of the last lines before a restart.
func damageFile(t *testing.T, random *rand.Rand, dir Directory, subtle bool) string {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(string(dir), "nodes", "*", "*")) // the pattern is valid
	files = append(files, dir.History())
	path := files[random.IntN(len(files))]
	kind := []string{"remove", "remove node", "cut line", "cut bytes", "garbage", "drop", "overwrite"}[random.IntN(7)]
	if path == dir.History() && (kind == "remove node" || kind == "overwrite") || !subtle && kind == "overwrite" {
		kind = "cut line"
	}
	if strings.HasPrefix(kind, "remove") {
		if err := os.RemoveAll(map[string]string{"remove": path, "remove node": filepath.Dir(path)}[kind]); err != nil {
			t.Fatal(err)
		}
		return kind + " " + path
	}
	at := 0
	editLines(t, path, func(lines [][]byte) [][]byte {
		at = random.IntN(len(lines))
		end := min(len(lines), at+1+random.IntN(30))
		switch line := lines[at]; {
		case kind == "cut line":
			return lines[:at]
		case kind == "cut bytes":
			return append(lines[:at], line[:random.IntN(len(line))])
		case kind == "garbage":
			lines[at] = []byte("garbage\n")
		case kind == "overwrite":
			line[random.IntN(len(line))] = byte('0' + random.IntN(10))
		case subtle || end == len(lines) || !bytes.Contains(lines[end], []byte(`"boot"`)):
			return slices.Delete(lines, at, end)
		}
		return lines
	})
	return fmt.Sprintf("%s at line %d of %s", kind, at+1, path)
}

func judgeAgain(t *testing.T, dir Directory) (*Judgement, error) {
	t.Helper()
	run, err := loadRun(dir)
	if err != nil {
		return nil, err
	}
	return run.judge(t.Context()), nil
}

func TestDamageNeverMakesAValidRunInvalid(t *testing.T) {
	for seed, workload := range []string{"register", "set", "list-transactions"} {
		plan := virtualPlan(t, workload)
		plan.Seed, plan.Nodes, plan.Rate, plan.MinOK, plan.Nemesis = uint64(seed+1), 3, 10, 5, []string{"all"}
		judgement, dir := simulate(t, plan)
		if judgement.Status != StatusValid {
			t.Fatalf("%s: %s", workload, judgement.Headline)
		}
		compressTrace(t, dir, "n3")
		for round := range 40 {
			random, inventory := rand.New(rand.NewPCG(uint64(seed), uint64(round))), round%2 == 0
			damaged := copyRun(t, dir, inventory)
			var done []string
			for range 1 + random.IntN(2) {
				done = append(done, damageFile(t, random, damaged, inventory))
			}
			j, err := judgeAgain(t, damaged)
			if err != nil && !strings.Contains(err.Error(), "history.jsonl") {
				t.Errorf("%s, round %d, %q: %v", workload, round, done, err)
			} else if err == nil && j.Status == StatusInvalid {
				t.Errorf("%s, round %d, %q: %s", workload, round, done, j.Headline)
			}
		}
	}
}

func TestDamageIsNamedAndHidesOnlyWhatDependsOnIt(t *testing.T) {
	plan := virtualPlan(t, "register")
	plan.Nodes, plan.TimeLimit = 3, 5*time.Second
	_, dir := simulate(t, plan)
	garble := func(dir Directory, node string, line int) {
		editLines(t, filepath.Join(dir.Node(node), "trace.jsonl"), func(lines [][]byte) [][]byte {
			lines[line-1] = []byte("garbage\n")
			return lines
		})
	}
	for _, inventory := range []bool{true, false} {
		damaged := copyRun(t, dir, inventory)
		garble(damaged, "n2", 126)
		if j, err := judgeAgain(t, damaged); err != nil || j.Status != StatusUnknown ||
			!strings.Contains(j.Headline, filepath.Join("n2", "trace.jsonl")+":126") {
			t.Errorf("with an inventory: %t: %+v, %v", inventory, j, err)
		}
	}

	// n1 applies another entry than the others. The inventory is written after that change, as if n1 had such a bug.
	broken := copyRun(t, dir, false)
	editLines(t, filepath.Join(broken.Node("n1"), "trace.jsonl"), func(lines [][]byte) [][]byte {
		for _, line := range slices.Backward(lines) {
			if _, after, _ := bytes.Cut(line, []byte(`"h":"`)); bytes.Contains(line, []byte(`"apply"`)) {
				copy(after, "0123456789abcdef")
				break
			}
		}
		return lines
	})
	if j, _, err := Judge(t.Context(), broken); err != nil || j.Status != StatusInvalid {
		t.Fatalf("the broken run: %+v, %v", j, err)
	}
	garble(broken, "n2", 126)
	j, err := judgeAgain(t, broken)
	if err != nil || j.Status != StatusInvalid {
		t.Fatalf("the broken run with a damaged trace: %+v, %v", j, err)
	}
	if report := checkers.Find[*checkers.InvariantsEvidence](j.Results...).Report; len(report.Violations)+report.More > 2 {
		t.Errorf("the damage adds violations: %+v", report.Violations)
	}
}

func TestAFileThatIsGoneIsNoPassedCheck(t *testing.T) {
	plan := virtualPlan(t, "register")
	plan.Nodes, plan.TimeLimit, plan.MinOK, plan.Nemesis = 3, time.Second, 1, nil
	_, dir := simulate(t, plan)
	compressTrace(t, dir, "n1")
	if j, err := judgeAgain(t, dir); err != nil || j.Status != StatusValid {
		t.Fatalf("a trace was only compressed: %+v, %v", j, err)
	}
	if err := os.RemoveAll(filepath.Dir(dir.Node("n1"))); err != nil {
		t.Fatal(err)
	}
	if j, err := judgeAgain(t, dir); err != nil || j.Status != StatusUnknown || !strings.Contains(j.Headline, "trace.jsonl is missing") {
		t.Errorf("%+v, %v", j, err)
	}
}
