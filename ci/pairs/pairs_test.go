package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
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

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// server is a program with a table of habits and a table of bugs. The first row of each is called none.
type server struct {
	file         string
	flags        string
	habits, bugs []toggle
	// isAmbiguous is true if a pair only has to end other than as a plain VALID.
	isAmbiguous bool
}

// toggle is a habit or a bug, with all that a run needs for it.
type toggle struct {
	name string
	// settings is added to habit=NAME or bug=NAME, and replaces that if it has the same key.
	settings string
	// flags, lines and edits change the command and the system file, as a user of such a server would.
	flags, lines string
	edits        []string

	// steps has the faults that trigger a bug, and schedule has the other lines of their file.
	steps, schedule string
	// check names the check that must report a bug.
	check string
	// isDoubt is true if the bug can only make a run unknown, because its check is about the test itself.
	isDoubt bool

	// mayBeUnknown is true if the switch may leave a run undecided, whichever the other one.
	mayBeUnknown bool
	// advice matches the message of such a run, which tells the user what to state.
	advice string
}

// explains reports whether a run is one of the exceptions that the switch lists.
func (s toggle) explains(got trial) bool {
	return got.outcome == undecided && s.mayBeUnknown && got.says(s.advice)
}

// outcome is how a run has ended, as the table prints it.
type outcome string

const (
	plainValid   outcome = "VALID"
	setAside     outcome = "aside"
	invalid      outcome = "invalid"
	undecided    outcome = "unknown"
	notTriggered outcome = "NO-EFFECT"
	failed       outcome = "FAILED"
)

// pair is a habit beside a bug.
type pair struct {
	*server
	habit, bug toggle
}

// trial is a finished run of a pair.
type trial struct {
	result
	outcome   outcome
	judgement rundir.Judgement
}

// The subtests are named FILE/HABIT/BUG, so -run 'EveryBug/board/^sweeps$/^omits-table$' runs a single one.
func TestEveryBugIsTriedBesideEveryHabit(t *testing.T) {
	for _, s := range []*server{&front, &board} {
		t.Run(filepath.Base(s.file), func(t *testing.T) {
			for _, b := range s.bugs {
				for _, h := range s.habits {
					edited(t, s.file, slices.Concat(h.edits, b.edits)...)
				}
			}
			requireChecker(t)
			var outcomes sync.Map
			t.Cleanup(func() { s.printTable(t, &outcomes) })
			for _, h := range s.habits {
				t.Run(h.name, func(t *testing.T) {
					for _, b := range s.bugs {
						t.Run(b.name, func(t *testing.T) {
							t.Parallel()
							outcomes.Store([2]string{h.name, b.name}, pair{s, h, b}.test(t, *checker, runs))
						})
					}
				})
			}
		})
	}
}

// sampleSize is the number of pairs that CI has the time for. Every fourth of them is a habit alone.
const sampleSize = 12

func TestASampleOfThePairs(t *testing.T) {
	testenv.Slow(t)
	dir := t.TempDir()
	if output, err := exec.Command("go", "build", "-o", dir, "../../cmd/checker").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	seed, _ := strconv.ParseUint(os.Getenv("RAPID_SEED"), 10, 64) // Without the variable, the seed is 0.
	random := rand.New(rand.NewPCG(seed, 0))
	// The client program would need a simulator of its own.
	quickBugs := lists.Filter(front.bugs, func(b toggle) bool { return !slices.Equal(b.edits, withProgram) })
	someHabits, someBugs := random.Perm(len(front.habits)), random.Perm(len(quickBugs))
	for i := range sampleSize {
		p := pair{&front, front.habits[someHabits[i]], quickBugs[someBugs[i]]}
		if i%4 == 0 {
			p.bug = front.bugs[0]
		}
		t.Run(p.habit.name+"/"+p.bug.name, func(t *testing.T) { p.test(t, filepath.Join(dir, "checker"), dir) })
	}
}

// test judges the first run in which the bug takes effect. The verdict has no part in that choice.
func (p pair) test(t *testing.T, program, runs string) outcome {
	t.Helper()
	const maxSeeds = 4
	dir := filepath.Join(runs, filepath.Base(p.file), p.habit.name, p.bug.name)
	var got trial
	for seed := 1; seed <= maxSeeds; seed++ {
		must(0, os.RemoveAll(dir))
		got = p.run(t, program, dir, seed)
		if got.outcome == failed || p.bug.name == "none" || bugTookEffect(t, dir) {
			break
		}
		got.outcome = notTriggered
	}
	if want := p.unmetExpectation(got); want != "" {
		t.Errorf("the outcome is %s, want %s:\n%s", got.outcome, want, got.output)
	} else {
		t.Log(got.headline())
		must(0, os.RemoveAll(dir))
	}
	return got.outcome
}

// unmetExpectation returns what a run should have shown, or nothing if its outcome is right.
func (p pair) unmetExpectation(got trial) string {
	hasBug := p.bug.name != "none"
	isExcepted := p.habit.explains(got) || p.bug.explains(got)
	switch {
	case got.outcome == failed:
		return "a verdict"
	case got.outcome == notTriggered:
		return "a run in which the bug takes effect"
	case !hasBug && p.habit.name == "none" && got.outcome != plainValid:
		return "a plain VALID, because otherwise any other run could pass for the same reason"
	case !hasBug && got.outcome == invalid:
		return "no accusation of a correct server"
	case !hasBug && got.outcome == undecided && !isExcepted:
		return "VALID, or the advice that the table of habits lists"
	case !hasBug || isExcepted:
		return ""
	case got.outcome == plainValid:
		return "anything but a plain VALID, because the bug took effect"
	case p.isAmbiguous && (p.habit.name != "none" || p.bug.check == ""):
		return ""
	case p.bug.isDoubt && (got.outcome != undecided || !got.reports(p.bug.check)):
		return "a doubt of the check " + p.bug.check
	case !p.bug.isDoubt && (got.outcome != invalid || !got.reports(p.bug.check)):
		return "INVALID, with a finding of the check " + p.bug.check
	}
	return ""
}

func (r trial) reports(check string) bool {
	return slices.ContainsFunc(r.judgement.Results, func(r checkers.Result) bool {
		return r.Checker == check && r.Verdict != checkers.Valid
	})
}

func (p pair) run(t *testing.T, program, dir string, seed int) trial {
	t.Helper()
	settings := map[string]string{"habit": p.habit.name, "bug": p.bug.name}
	for _, setting := range regexp.MustCompile(`([\w-]+)=([^,]+)`).FindAllStringSubmatch(p.habit.settings+","+p.bug.settings, -1) {
		settings[setting[1]] = setting[2]
	}
	args := []string{
		"run", "--cluster=virtual", "--nodes=3", "--runs", dir, "--seed", fmt.Sprint(seed),
		"--system", systemFile(t, p.file, p.habit.lines+p.bug.lines, slices.Concat(p.bug.edits, p.habit.edits)),
		"--schedule", write(t, t.TempDir(), "schedule.yaml", "steps: ["+p.bug.steps+"]\n"+p.bug.schedule),
	}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		args = append(args, "--settings="+key+"="+settings[key])
	}
	args = append(args, strings.Fields(p.flags+" "+p.habit.flags+" "+p.bug.flags)...)
	got := trial{result: executeWith(t, program, args), outcome: failed}
	verdict, err := os.ReadFile(filepath.Join(dir, "latest", "verdict.json"))
	if err != nil || json.Unmarshal(verdict, &got.judgement) != nil {
		return got
	}
	// The followers of the board give stale answers in nearly every run, so with those no bug could end as a plain VALID.
	isNoteworthy := func(what string) bool { return !strings.Contains(what, "gives stale answers") }
	switch {
	case got.status == valid && slices.ContainsFunc(got.judgement.SetAside, isNoteworthy):
		got.outcome = setAside
	case got.status == valid:
		got.outcome = plainValid
	case got.status == violation:
		got.outcome = invalid
	case got.status == unknown:
		got.outcome = undecided
	}
	return got
}

// bugTookEffect reports whether a node of the run in a directory has logged an effect of its bug.
func bugTookEffect(t *testing.T, dir string) bool {
	t.Helper()
	logs := must(filepath.Glob(filepath.Join(dir, "latest", "nodes", "*", "*.log")))
	return slices.ContainsFunc(logs, func(path string) bool { return strings.Contains(edited(t, path), effectMark) })
}

// printTable prints a row for each habit: its outcome alone, and those of its pairs that are not invalid.
func (s *server) printTable(t *testing.T, outcomes *sync.Map) {
	table := tabwriter.NewWriter(t.Output(), 0, 0, 2, ' ', 0)
	must(fmt.Fprintln(table, "habit\talone\tinvalid pairs\tother pairs"))
	for _, h := range s.habits {
		alone, _ := outcomes.LoadOrStore([2]string{h.name, "none"}, "-")
		var found int
		var others []string
		for _, b := range s.bugs[1:] {
			switch got, hasRun := outcomes.Load([2]string{h.name, b.name}); {
			case got == invalid:
				found++
			case hasRun:
				others = append(others, fmt.Sprint(b.name, ":", got))
			}
		}
		must(fmt.Fprintf(table, "%s\t%s\t%d\t%s\n", h.name, alone, found, strings.Join(others, " ")))
	}
	must(0, table.Flush())
}
