package oracle

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/workloads/load"
)

func TestTheCheckersAgreeWithTheOracles(t *testing.T) {
	testenv.Slow(t)
	compareWithOracles(t, 24)
}

func TestTheCheckersAgreeWithTheOraclesOnManyHistories(t *testing.T) {
	testenv.Nightly(t)
	compareWithOracles(t, 300)
}

// The workloads of an application are judged while the cluster runs, by answers that no history has. The package
// ci/pairs tests them.
func TestEveryWorkloadWithAJudgedHistoryHasAnOracle(t *testing.T) {
	have := []string{"application", "pairs", "model"} // The last one has a test of its own.
	for _, w := range allWorkloads() {
		have = append(have, w.name)
	}
	for name := range load.Workloads {
		if !slices.Contains(have, name) {
			t.Errorf("the workload %s has no oracle", name)
		}
	}
}

// changesPerField is the number of changes of one field that are tried in each history.
const changesPerField = 8

// compareWithOracles changes the answers in a number of histories of each workload.
func compareWithOracles(t *testing.T, seeds uint64) {
	noticed := make(map[string]map[string]bool) // by workload and field
	for _, w := range allWorkloads() {
		t.Run(w.String(), func(t *testing.T) {
			if noticed[w.name] == nil {
				noticed[w.name] = make(map[string]bool)
			}
			c := &comparison{t: t, workload: w, file: filepath.Join(t.TempDir(), "history.jsonl")}
			valid := uint64(0)
			for seed := range seeds {
				random := rand.New(rand.NewPCG(seed, 1))
				h := w.history(random)
				if truth := w.oracle(h); truth != correct {
					t.Fatalf("seed %d: the oracle finds the history of a correct system %s:\n%s", seed, truth, h)
				}
				if _, verdict := c.compare(h, seed, "no change"); verdict == checkers.Valid {
					valid++
				}
				for _, one := range sampleOfChanges(w, h, random, changesPerField) {
					truth, _ := c.compare(h.withAnswer(one.position, one.answer), seed, one.String())
					noticed[w.name][one.field] = noticed[w.name][one.field] || truth != correct
				}
			}
			if valid < seeds/2 {
				t.Errorf("only %d of %d histories of a correct system are valid", valid, seeds)
			}
		})
	}
	if !t.Failed() {
		compareWithManual(t, noticed)
	}
}

// comparison compares the checkers of one workload with its oracle.
type comparison struct {
	t        *testing.T
	workload *workload
	file     string
	count    int
}

// compare ends the test unless the checkers reach the verdict of the oracle. They may find a correct history unknown,
// because so short a one often has nothing for one of them to check.
func (c *comparison) compare(h history, seed uint64, what string) (truth, checkers.Verdict) {
	c.count++
	want := c.workload.oracle(h)
	run := &checkers.Run{Nodes: nodes, History: h.events()}
	all := c.workload.checkers(c.t)
	results := judging.JudgeAll(c.t.Context(), run, all)
	got := judging.Overall(results)
	fits := map[truth]bool{
		correct: got != checkers.Invalid, violation: got == checkers.Invalid, undecidable: got != checkers.Valid,
	}[want]
	var summaries []string
	for i, result := range results {
		difference := c.differenceOfOtherModes(all[i], run, result)
		fits = fits && result.Defect == "" && difference == ""
		summaries = append(summaries, result.Checker+": "+result.Summary+difference)
	}
	if !fits {
		c.t.Fatalf("seed %d, %s: the oracle finds it %s, and the checkers %s:\n%s%s",
			seed, what, want, got, h, strings.Join(summaries, "\n"))
	}
	return want, got
}

// differenceOfOtherModes describes how a checker contradicts its result during a run, or when it reads a file.
func (c *comparison) differenceOfOtherModes(
	checker checkers.Checker, run *checkers.Run, result checkers.Result,
) string {
	const interval = 16 // these modes take longer to set up than to check a history
	if c.count%interval != 0 {
		return ""
	}
	if live, isLive := checker.(checkers.LiveChecker); isLive && result.Verdict != checkers.Invalid {
		watch := live.Live()
		for i := range run.History {
			if alarm := watch.Event(&run.History[i]); alarm != nil {
				return "; but the live check reports that " + alarm.Why
			}
		}
	}
	if reader, readsFiles := checker.(checkers.FileChecker); readsFiles {
		c.write(run.History)
		fromFile, err := reader.CheckFile(c.t.Context(), &checkers.Run{Nodes: nodes}, c.file)
		if err != nil {
			c.t.Fatal(err)
		}
		if (fromFile.Verdict == checkers.Invalid) != (result.Verdict == checkers.Invalid) || fromFile.Defect != "" {
			return "; but in a file it finds that " + fromFile.Summary
		}
	}
	return ""
}

func (c *comparison) write(events []histories.Event) {
	var text bytes.Buffer
	w, err := histories.NewWriter(&text, histories.Header{})
	for i := 0; err == nil && i < len(events); i++ {
		err = w.Write(&events[i])
	}
	if err == nil {
		err = w.Flush()
	}
	if err == nil {
		err = os.WriteFile(c.file, text.Bytes(), 0o600)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// compareWithManual demands that docs/checkers.md lists exactly the fields whose changes were never noticed.
func compareWithManual(t *testing.T, noticed map[string]map[string]bool) {
	_, section, _ := strings.Cut(manual(t, "checkers.md"), "### Fields that no checker of a workload judges\n")
	section, _, _ = strings.Cut(section, "\n#")
	listed := make(map[[2]string]bool)
	for line := range strings.Lines(section) {
		cells := strings.Split(line, "|")
		if len(cells) < 4 {
			continue
		}
		for name := range noticed {
			if strings.HasPrefix(cells[2], " all") != slices.Contains(inCodeFont(cells[2]), name) {
				for _, field := range inCodeFont(cells[1]) {
					listed[[2]string{name, field}] = true
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(noticed)) {
		for field, isNoticed := range noticed[name] {
			switch isListed := listed[[2]string{name, field}]; {
			case isNoticed && isListed:
				t.Errorf("the workload %s judges `%s`, but docs/checkers.md says that it does not", name, field)
			case !isNoticed && !isListed:
				t.Errorf("the workload %s never notices a change of `%s`, but docs/checkers.md does not say so", name, field)
			}
		}
	}
}

// inCodeFont returns the parts of a text that are between backquotes.
func inCodeFont(text string) (parts []string) {
	for i, part := range strings.Split(text, "`") {
		if i%2 == 1 {
			parts = append(parts, part)
		}
	}
	return parts
}

func manual(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "docs", page))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
