// Package truth compares what reports say with what has happened. In virtual time the traces and the messages of the
// nodes show that exactly. The tests hide them from the report, read its sentences as a person would, and check each
// claim against the hidden files. They do that again with the traces visible, with slow, stale and terse statuses,
// with polls that hang, and with partitions that change slowly or flap.
//
// When somebody finds a false statement, add its form to claims until a test here fails, and only then mend it.
package truth

import (
	"cmp"
	"errors"
	"flag"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/ci/internal/libraryedit"
	"github.com/capsize-raft/capsize/ci/internal/mutants"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/gobuild"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

var (
	keptRuns = flag.String("runs", "", "a directory that keeps the runs, so that the next test only reads them")
	onlyBugs = flag.String("bugs", "", "a pattern for the names of the mutants and planted bugs that get runs")
)

// fewRuns returns runs of the correct reference node. They have scripts, because those react to an answer at once, and
// drawn faults.
func fewRuns(t *testing.T, ruleNames []string, seeds uint64) (runs []*reports.Run) {
	t.Helper()
	t.Cleanup(session.EndSimulators)
	simulate := func(plan harness.Plan, options harness.RunOptions) {
		options.Session = session
		plan.Runs = t.TempDir()
		plan.Cluster = plans.Virtual
		plan.Settings = []string{"snapshot-entries=20", "keep-entries=5"}
		result, err := options.Run(t.Context(), plan)
		if err != nil {
			t.Fatal(err)
		}
		runs = append(runs, result.Report)
	}
	for _, name := range ruleNames {
		rule, _ := rules.Named(name) // The simulation refuses an unknown rule.
		simulate(testOf(rule))
	}
	plan := harness.DefaultPlan()
	for seed := range seeds {
		plan.Seed, plan.Nodes, plan.TimeLimit, plan.Rate = seed+1, 5, 15*time.Second, 20
		plan.Nemesis = []string{"kill", "partition", "pause", "remove"}
		simulate(plan, harness.RunOptions{})
	}
	written := schedule.Schedule{Steps: []schedule.Step{
		{At: 100 * time.Millisecond, Duration: 800 * time.Millisecond, Fault: "kill", Target: "n5"},
		{At: 300 * time.Millisecond, Duration: 300 * time.Millisecond, Fault: "kill", Target: "n4,n5"},
	}}
	for i, kind := range []string{"stall", "slow", "short"} {
		written.Steps = append(written.Steps, schedule.Step{
			At: time.Duration(2*i+1) * time.Second, Duration: time.Second, Fault: "disk", Target: "n" + strconv.Itoa(i+1),
			Params: map[string]string{"kind": kind},
		})
	}
	plan.Nemesis, plan.TimeLimit = harness.DefaultPlan().Nemesis, 7*time.Second
	simulate(plan, harness.RunOptions{Faults: &written})
	return runs
}

// testOf returns the test of a rule.
func testOf(rule rules.Rule) (harness.Plan, harness.RunOptions) {
	plan := harness.DefaultPlan()
	script, limit := rules.ScriptOf(rule, 750*time.Millisecond, true)
	plan.Seed, plan.Nodes, plan.TimeLimit = 1, rule.Sizes()[0], limit
	return plan, harness.RunOptions{Faults: &schedule.Schedule{Script: script}}
}

// simulatedRules omits the rules that need a fault which the reference node lacks in virtual time.
func simulatedRules(t *testing.T) []rules.Rule {
	plan := harness.DefaultPlan()
	plan.Cluster = plans.Virtual
	described, err := harness.RunOptions{Session: session}.Describe(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	return lists.Filter(rules.All, func(rule rules.Rule) bool {
		return lists.All(rule.Faults(), func(step schedule.Step) bool {
			fault, _ := schedule.Named(step.Fault)
			return described.Works(fault, fault.About().WithDefaults(step.Params))
		})
	})
}

func TestReportsOfAFewRunsStateOnlyWhatHappened(t *testing.T) {
	testenv.Nightly(t)
	a := newAudit()
	ruleNames := []string{
		"new-leader-read", "vote-for-complete-log", "snapshot-is-complete", "lease-survives-restart",
		"late-append+held-messages", "log-is-repaired+demotion-instead",
	}
	for _, run := range fewRuns(t, ruleNames, 2) {
		if err := cmp.Or(a.add(t.Context(), run, "", ""), a.addVariants(t.Context(), run)); err != nil {
			t.Fatal(err)
		}
	}
	a.report(t)
	for _, kind := range []string{
		"leader of a term", "restart", "written snapshot", "order of equal times", "links in a panel", "open links",
		"fault of a disk", "silence of a node", "readers in a proof", "end of a process", "service of a node",
		"situation of a script", "candidate in a panel", "pause of a process", "cited file",
		"claim without a record", "cause of a silence", "count of keys",
		"beginning of a cut", "leader that is cut off", "fault that changes", "role during a poll", "omitted snapshot",
		"restart in a diagram", "leader in a diagram", "fault in a diagram", "order of faults",
	} {
		if a.checked[kind] == 0 {
			t.Errorf("no statement about %q was checked, so its form in claims is outdated", kind)
		}
	}
}

// The supervisor makes a local run, whose faults take time and whose answers pass through real sockets.
func TestReportsOfSupervisedRunsStateOnlyWhatHappened(t *testing.T) {
	testenv.Nightly(t)
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Skip("the supervisor needs Linux on amd64")
	}
	node := filepath.Join(t.TempDir(), "raftnode")
	maker{T: t}.run("../..", "go", gobuild.Args("-o", node, "./cmd/raftnode")...)
	a := newAudit()
	supervise := func(plan harness.Plan, options harness.RunOptions) {
		plan.Runs, plan.Cluster, plan.NodeBinary = t.TempDir(), plans.Virtual, node
		plan.Settings = []string{"snapshot-entries=20", "keep-entries=5"}
		result, err := options.Run(t.Context(), plan)
		if err == nil {
			err = a.add(t.Context(), result.Report, "", "")
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"vote-survives-restart", "deposed-leader-read", "snapshot-is-complete"} {
		rule, _ := rules.Named(name) // The run refuses an unknown rule.
		supervise(testOf(rule))
	}
	plan := harness.DefaultPlan()
	plan.Seed, plan.Nodes, plan.TimeLimit, plan.Rate = 1, 3, 12*time.Second, 20
	plan.Nemesis = []string{"kill", "partition", "pause"}
	supervise(plan, harness.RunOptions{})
	a.report(t)
	for _, kind := range []string{"leader of a term", "restart", "situation of a script", "links in a panel"} {
		if a.checked[kind] == 0 {
			t.Errorf("no statement about %q was checked", kind)
		}
	}
}

func TestReportsOfMutantsAndPlantedBugsStateOnlyWhatHappened(t *testing.T) {
	testenv.Nightly(t)
	const minRuns = 300
	root, err := build.SourceRoot()
	if err != nil {
		t.Fatal(err)
	}
	corpus, err := mutants.Load(filepath.Join(root, "ci", "mutants"), nil)
	if err != nil {
		t.Fatal(err)
	}
	layers := make(map[string]string)
	for _, m := range corpus {
		layers[m.Name] = m.Layer
	}
	dir, err := filepath.Abs(cmp.Or(*keptRuns, t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "mutants")); err != nil {
		m := maker{t, root, dir, filepath.Join(t.TempDir(), "checker"), regexp.MustCompile(*onlyBugs)}
		m.run(root, "go", "build", "-o", m.checker, "./cmd/checker")
		t.Run("mutants", func(t *testing.T) { m.simulateMutants(t, corpus) })
		m.simulateLibraries()
	}
	a := newAudit()
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() != "verdict.json" {
			return err
		}
		run, err := load(rundir.Directory(filepath.Dir(path)))
		if err != nil {
			return err
		}
		bug := filepath.Base(filepath.Dir(run.Dir))
		return a.add(t.Context(), run, bug, layers[bug])
	})
	if err != nil {
		t.Fatal(err)
	}
	a.report(t)
	if a.runs < minRuns && *onlyBugs == "" {
		t.Errorf("only %d runs were compared, want %d", a.runs, minRuns)
	}
}

func load(dir rundir.Directory) (*reports.Run, error) {
	run, runErr := rundir.Load(dir)
	judgement, judgementErr := rundir.LoadJudgement(dir)
	if err := errors.Join(runErr, judgementErr); err != nil {
		return nil, err
	}
	return publish.Report(run, judgement), nil
}

// maker makes the run directories of the nightly test in dir.
type maker struct {
	*testing.T
	root, dir, checker string
	selected           *regexp.Regexp
}

// run returns the output of a command. The exit statuses 1 and 2 are verdicts, and any other one fails the test.
func (m maker) run(dir, program string, args ...string) []byte {
	command := exec.CommandContext(m.Context(), program, args...)
	command.Dir = dir
	output, err := command.Output()
	exit, hasExited := errors.AsType[*exec.ExitError](err)
	switch {
	case hasExited && (exit.ExitCode() > 2 || program == "go"):
		m.Errorf("%s: %v\n%s%s", command, err, output, exit.Stderr)
	case err != nil && !hasExited:
		m.Fatal(err)
	}
	return output
}

// simulateMutants keeps the first failed run of each mutant, and its test of one rule, which is often valid.
func (m maker) simulateMutants(t *testing.T, corpus []mutants.Mutant) {
	source := t.TempDir()
	if err := mutants.WriteSource(t.Context(), corpus, source); err != nil {
		t.Fatal(err)
	}
	t.Chdir(source)
	t.Cleanup(session.EndSimulators)
	runs := filepath.Join(m.dir, "mutants")
	scripts := simulatedRules(t)
	for i, mutant := range corpus {
		o := mutant.Search(false)
		if !m.selected.MatchString(mutant.Name) || o.Plan.Cluster != plans.Virtual {
			continue
		}
		o.Plan.Seed, o.Plan.Runs = 1, t.TempDir()
		o.Tests, o.Budget = 4, time.Minute
		found, err := search.Run(t.Context(), harness.Runner{Session: session}, o)
		if err != nil {
			t.Fatalf("%s: %v", mutant.Name, err)
		}
		if err := os.CopyFS(filepath.Join(runs, mutant.Name, "search"), os.DirFS(found.Latest)); err != nil {
			t.Fatal(err)
		}
		plan, options := testOf(scripts[i%len(scripts)])
		plan.Cluster, plan.NodeEnv, plan.Name, plan.Runs = plans.Virtual, o.Plan.NodeEnv, mutant.Name, runs
		// A rule may need a key of a system file, which the reference node does not have.
		if _, err := options.Run(t.Context(), plan); err != nil && !errors.As(err, new(*harness.UsageError)) {
			t.Fatalf("%s: %v", mutant.Name, err)
		}
	}
}

// simulateLibraries searches for each planted bug, and keeps the failed runs and two more.
func (m maker) simulateLibraries() {
	var bugs map[string]struct {
		libraryedit.Edit `yaml:",inline"`
		System           string
	}
	text, err := os.ReadFile(filepath.Join(m.root, "ci", "bench", "planted", "development.yaml"))
	if err := errors.Join(err, yaml.Unmarshal(text, &bugs)); err != nil {
		m.Fatal(err)
	}
	releases := map[string]string{
		"hashicorp-raft": "github.com/hashicorp/raft@v1.7.3", "etcd-raft": "go.etcd.io/raft/v3@v3.7.0",
	}
	for name, bug := range bugs {
		if !m.selected.MatchString(name) {
			continue
		}
		source := m.TempDir()
		module, version, _ := strings.Cut(releases[bug.System], "@")
		if err := errors.Join(libraryedit.CopyRelease(m.Context(), source, module, version), bug.Apply(source)); err != nil {
			m.Fatal(err)
		}
		flags := []string{"--system=" + bug.System, "--system-version=" + source, "--runs=" + filepath.Join(m.dir, name)}
		m.run(source, m.checker, append([]string{"simulate", "--seed=1", "--budget=30s", "--shrink=0"}, flags...)...)
		for _, seed := range []string{"1", "2"} {
			m.run(source, m.checker, append([]string{"run", "--cluster=virtual", "--time-limit=15s", "--rate=30",
				"--nemesis=kill,partition,remove", "--seed=" + seed}, flags...)...)
		}
	}
}

// session lets the tests share their simulators, because even finding one in the cache takes a second.
var session = new(harness.Session)
