package pairs

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
)

// boardHabit is a correct behaviour of the board that a bug can resemble.
type boardHabit struct {
	name string
	// settings selects the habit. The default is habit=NAME.
	settings string
	// mayBeUnknown is set if no control without faults can show that the habit is harmless.
	mayBeUnknown bool
	// hidesPosts is set if a lost post could not be noticed, or need not break a promise. The bug is then in the titles.
	hidesPosts bool
	// edits has pairs of a text in board.yaml and its replacement.
	edits []string
}

// withKeys returns the edit that gives further keys to the change of a table.
func withKeys(table, keys string) []string {
	end := "text=" + table + "-{{query .Value}}'"
	return []string{end, end + ", " + keys}
}

var boardHabits = []boardHabit{
	{name: "none"},
	{name: "expires-2s"},
	{name: "sweeps"},
	{name: "evicts-oldest"},
	{name: "evicts"},
	{name: "evicts-unused"},
	{name: "first-page"},
	{name: "latest"},
	{name: "quota"},
	{name: "caches"},
	{name: "consumes", hidesPosts: true},
	{name: "accepts", hidesPosts: true},
	{name: "errors-with-200", settings: "error-status=200", mayBeUnknown: true},
	{name: "forwards"},
	{name: "prunes-at-election", mayBeUnknown: true},
	{name: "reindexes", mayBeUnknown: true},
	{name: "leader-reads"},
	{name: "soft-deletes"},
	{name: "hashes", hidesPosts: true},
	{name: "echoes-id", mayBeUnknown: true, edits: append(withKeys("post", "keep: {id: id}"),
		`'/post/{{path .Key}}'`, `'/post/{{path .Key}}?id={{.Kept "id" | query}}'`,
	)},
	{
		name: "prunes-as-stated", settings: "habit=prunes-at-election", hidesPosts: true,
		edits: withKeys("post", "retention: {count: 40}"),
	},
	{
		name: "expires-as-stated", settings: "habit=expires-2s", hidesPosts: true,
		edits: withKeys("post", "retention: {time: 2s}"),
	},
}

// These are the steps of the schedules. A pause is shorter than an election timeout, so the leader stays.
const (
	isolateLeader = "{at: 1s, duration: 2s, fault: partition, target: leader, params: {kind: isolate-leader}}"
	pauseLeader   = "{at: 1s, duration: 700ms, fault: pause, target: leader}"
	restartAll    = "{at: 2s, duration: 1s, fault: kill, target: all}"
	cutPower      = "{at: 2s, duration: 1s, fault: power-failure, target: all, params: {lost: all}}"
	severalFaults = "{at: 500ms, duration: 700ms, fault: pause, target: leader}, " +
		"{at: 1500ms, duration: 2s, fault: partition, target: leader, params: {kind: isolate-leader}}, " +
		"{at: 5s, duration: 500ms, fault: kill, target: all}"
)

// boardBug is a bug of the board, with the faults that trigger it.
type boardBug struct {
	name string
	// settings selects the bug. The default is bug=NAME.
	settings  string
	steps     string
	snapshots bool
	// edits has pairs of a text in board.yaml and its replacement.
	edits []string
}

var boardBugs = []boardBug{
	// A habit alone meets the kinds of faults that trigger the bugs.
	{name: "none", steps: severalFaults, snapshots: true},
	// The leader answers before the commit, as if with the status 202.
	{name: "early-answer", steps: isolateLeader},
	// A lost change gets the status 200 and the index 0, which resembles an error with that status.
	{name: "ignores-error", steps: isolateLeader},
	// Each node evicts a record of its own choice.
	{name: "local-eviction", steps: pauseLeader},
	// A follower repeats a forwarded change, and the idempotency table is ignored.
	{name: "twice-in-list", settings: "bug=applies-twice", steps: pauseLeader},
	{name: "twice-in-sum", settings: "bug=applies-twice,view=sum", steps: pauseLeader},
	// Reads keep showing the state of the last Restore, like a cache or a first page.
	{name: "frozen-reads", steps: restartAll, snapshots: true},
	// A snapshot lacks a table or its newest records, as if they had been cleaned up.
	{name: "omits-table", steps: restartAll, snapshots: true},
	{name: "omits-newest", steps: restartAll, snapshots: true},
	// A snapshot lacks the capacity, so eviction begins only after Restore.
	{name: "omits-capacity", steps: restartAll, snapshots: true},
	// After a restart, records expire within half a second.
	{name: "expires-early", steps: restartAll},
	// After an election, some changes are stored and then refused, as if by a quota. A correct application may use that
	// status for an unknown result, so this is a bug only because the file says what the status means.
	{
		name: "rejects-but-stores", settings: "bug=rejects-but-stores,bug-table=title", steps: isolateLeader,
		edits: withKeys("title", "shown-by: topic, answers: [{status: 422, means: refused}]"),
	},
	// A node that catches up skips one change of each batch, which resembles random eviction.
	{name: "drops-from-batch", steps: restartAll},
	// The log is never synced.
	{name: "no-fsync", steps: cutPower},
	// Apply skips a change that is old by the local clock, so a replay of the log resembles a sweep.
	{name: "local-clock", steps: restartAll},
}

// outcome is how a run has ended, as the table prints it.
type outcome string

const (
	plainValid   outcome = "VALID"
	setAside     outcome = "aside"
	invalid      outcome = "invalid"
	unknown      outcome = "unknown"
	notTriggered outcome = "NO-EFFECT"
	failed       outcome = "FAILED"
)

// The subtests are named HABIT/BUG, so -run 'EveryBug/^sweeps$/^omits-table$' runs a single one.
func TestEveryBugIsTriedBesideEveryHabit(t *testing.T) {
	var outcomes sync.Map
	t.Cleanup(func() { printTable(t, &outcomes) })
	source := copyProgram(t)
	for _, h := range boardHabits {
		t.Run(h.name, func(t *testing.T) {
			t.Parallel()
			files := writeSystemFiles(t, source, h)
			requireChecker(t)
			for _, b := range boardBugs {
				t.Run(b.name, func(t *testing.T) {
					got, output := runUntilTriggered(t, files[b.name], h, b)
					outcomes.Store([2]string{h.name, b.name}, got)
					if want := unmetExpectation(h, b, got); want != "" {
						t.Errorf("the outcome is %s, want %s:\n%s", got, want, output)
					}
				})
			}
		})
	}
}

// unmetExpectation returns what a run should have shown, or nothing if its outcome is right.
func unmetExpectation(h boardHabit, b boardBug, got outcome) string {
	hasBug := b.name != "none"
	switch {
	case got == failed:
		return "a verdict"
	case got == notTriggered:
		return "a run in which the bug takes effect"
	case hasBug && got == plainValid:
		return "anything but a plain VALID, because the bug took effect"
	case !hasBug && h.name == "none" && got != plainValid:
		return "a plain VALID, because otherwise any other run could pass for the same reason"
	case !hasBug && got == invalid:
		return "no accusation of a correct application"
	case !hasBug && got == unknown && !h.mayBeUnknown:
		return "the exit status 0, because a control without faults shows the habit"
	}
	return ""
}

// copyProgram returns a directory with the source of the board, which an edited system file needs beside it.
func copyProgram(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.CopyFS(filepath.Join(dir, "board"), os.DirFS("board")))
	for _, name := range []string{"go.mod", "go.sum"} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(edited(t, name, nil)), 0o600))
	}
	return dir
}

// writeSystemFiles writes a system file for a habit beside each bug, and returns their paths by the names of the bugs.
func writeSystemFiles(t *testing.T, dir string, h boardHabit) map[string]string {
	t.Helper()
	files := make(map[string]string)
	for _, b := range boardBugs {
		files[b.name] = filepath.Join(dir, h.name+"+"+b.name+".yaml")
		text := edited(t, "board.yaml", slices.Concat(h.edits, b.edits))
		must(t, os.WriteFile(files[b.name], []byte(text), 0o600))
	}
	return files
}

// edited returns the text of a file after replacements, each of which must apply.
func edited(t *testing.T, path string, edits []string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	for edit := range slices.Chunk(edits, 2) {
		if !bytes.Contains(text, []byte(edit[0])) {
			t.Fatalf("%s lacks %q", path, edit[0])
		}
	}
	return strings.NewReplacer(edits...).Replace(string(text))
}

// runUntilTriggered returns the first run in which the bug takes effect. The verdict has no part in that choice.
func runUntilTriggered(t *testing.T, system string, h boardHabit, b boardBug) (got outcome, output string) {
	t.Helper()
	const maxSeeds = 4
	dir := filepath.Join(runs, "matrix", h.name, b.name)
	for seed := 1; seed <= maxSeeds; seed++ {
		must(t, os.RemoveAll(dir))
		got, output = runCombination(t, system, dir, h, b, seed)
		if got == failed || b.name == "none" || bugTookEffect(t, dir) {
			return got, output
		}
	}
	return notTriggered, output
}

var (
	setAsideVerdict = regexp.MustCompile(`(?m)^VALID .*set aside: .*?(?:\(and (\d+) more\))?\.?$`)
	staleNote       = regexp.MustCompile(`note +set aside: the read \w+ gives stale answers`)
)

// setsAsideMoreThanStaleAnswers reports whether a verdict line names an observation besides stale answers. Those do not
// count, because the followers of the board give them in nearly every run, so no bug could end as a plain VALID.
func setsAsideMoreThanStaleAnswers(output []byte) bool {
	found := setAsideVerdict.FindSubmatch(output)
	if found == nil {
		return false
	}
	others, _ := strconv.Atoi(string(found[1])) // A line with one observation has no number.
	return 1+others > len(staleNote.FindAll(output, -1))
}

func runCombination(t *testing.T, system, dir string, h boardHabit, b boardBug, seed int) (outcome, string) {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o755))
	schedule := filepath.Join(dir, "schedule.yaml")
	must(t, os.WriteFile(schedule, []byte("steps: ["+b.steps+"]\n"), 0o600))
	settings := cmp.Or(h.settings, "habit="+h.name) + "," + cmp.Or(b.settings, "bug="+b.name)
	if h.hidesPosts && !strings.Contains(settings, "bug-table") {
		settings += ",bug-table=title"
	}
	timeLimit := "6s"
	if b.steps == severalFaults {
		timeLimit = "10s"
	}
	args := []string{
		"run", "--system", system, "--cluster=virtual", "--nodes=3", "--workload=pairs", "--known=shipped", "--rate=150",
		"--min-ok=20", "--time-limit", timeLimit, "--schedule", schedule, "--settings", settings, "--runs", dir,
		"--seed", fmt.Sprint(seed),
	}
	if b.snapshots {
		args = append(args, "--library-snapshots=30")
	}
	command := exec.CommandContext(t.Context(), *checker, args...)
	printed, err := command.CombinedOutput()
	output := fmt.Sprintf("%s\n%s", command, printed)
	switch status := command.ProcessState.ExitCode(); {
	case status == 0 && setsAsideMoreThanStaleAnswers(printed):
		return setAside, output
	case status == 0:
		return plainValid, output
	case status == 1:
		return invalid, output
	case status == 2:
		return unknown, output
	}
	return failed, fmt.Sprint(output, err)
}

// bugTookEffect reports whether a node of the run in a directory has logged an effect of its bug.
func bugTookEffect(t *testing.T, dir string) bool {
	t.Helper()
	logs, err := filepath.Glob(filepath.Join(dir, "latest", "nodes", "*", "*.log"))
	must(t, err)
	for _, path := range logs {
		text, err := os.ReadFile(path)
		must(t, err)
		if bytes.Contains(text, []byte("the planted bug took effect")) {
			return true
		}
	}
	return false
}

// printTable prints a row for each habit and a column for each bug.
func printTable(t *testing.T, outcomes *sync.Map) {
	if *checker == "" {
		return
	}
	rows := "habit"
	for _, b := range boardBugs {
		rows += "\t" + b.name
	}
	for _, h := range boardHabits {
		rows += "\n" + h.name
		for _, b := range boardBugs {
			got, _ := outcomes.LoadOrStore([2]string{h.name, b.name}, "-")
			rows += fmt.Sprint("\t", got)
		}
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 1, ' ', 0)
	_, err := fmt.Fprintln(table, rows)
	must(t, cmp.Or(err, table.Flush()))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
