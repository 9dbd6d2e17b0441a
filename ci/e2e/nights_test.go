//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/ci/internal/libraryedit"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/systems/library"
)

// A plantedEdit replaces a text in a file of docs/examples/unchanged.
type plantedEdit struct{ file, correct, wrong string }

var (
	forgetsItsLog = plantedEdit{
		"log.go", "entries = append(entries[:r.From], r.Entries...)", "// The leader sends the entries again.",
	}
	panicsAtStepDown = plantedEdit{
		"raft.go", "\tterm = other\n", "\tif leads {\n\t\tpanic(\"a leader has met a later term\")\n\t}\n\tterm = other\n",
	}
)

const (
	virtualSearch = "store-explore-virtual"
	realSearch    = "store-explore"
)

func TestFiveNightsInVirtualTime(t *testing.T) { playFiveNights(t, virtualSearch, "2m") }

func TestFiveNightsWithRealProcesses(t *testing.T) { playFiveNights(t, realSearch, "6m") }

// playFiveNights lets the generated job run one of its searches for five nights. The last two have the budget
// afterFix, half of which must suffice for a dozen tests.
func playFiveNights(t *testing.T, search, afterFix string) {
	testenv.Nightly(t)
	r := newNightlyRepository(t, search)
	r.wantNight("30s", "No failure.", nil)

	r.commitHarmless(6)
	first := r.commitEdit(forgetsItsLog.file, forgetsItsLog.correct, forgetsItsLog.wrong)
	r.commitHarmless(4)
	found := r.wantNight("6m", "1 failure: 1 new.", map[string]results.FailureState{first: results.FailureNew})

	r.commitHarmless(1)
	second := r.commitEdit(panicsAtStepDown.file, panicsAtStepDown.correct, panicsAtStepDown.wrong)
	r.commitHarmless(1)
	again := r.wantNight("6m", "2 failures: 1 new, 1 still there.",
		map[string]results.FailureState{first: results.FailureRemains, second: results.FailureNew})
	if old := again.Tests[0].Failures[0]; !old.Since.Equal(found.Started) || old.SinceCommit != found.Tests[0].Commit {
		t.Errorf("the first failure is now from %s and %s", old.Since, old.SinceCommit)
	}

	r.commitEdit(forgetsItsLog.file, forgetsItsLog.wrong, forgetsItsLog.correct)
	r.wantNight(afterFix, "1 failure: 1 still there; 1 gone.",
		map[string]results.FailureState{first: results.FailureGone, second: results.FailureRemains})

	r.commitEdit(panicsAtStepDown.file, panicsAtStepDown.wrong, panicsAtStepDown.correct)
	r.wantNight(afterFix, "No failure; 1 gone.", map[string]results.FailureState{second: results.FailureGone})
}

// The nights without faults cannot find the bug, as a night may miss a rare one.
func TestABugThatANightFindsLateAndJustBeforeItIsKilledGetsItsCommit(t *testing.T) {
	testenv.Nightly(t)
	r := newNightlyRepository(t, virtualSearch)
	r.runJob("10s")
	guilty := r.commitEdit(forgetsItsLog.file, forgetsItsLog.correct, forgetsItsLog.wrong)
	for range 2 {
		r.commitHarmless(1)
		if status, log := r.runJob("10s --nemesis none"); status == 1 {
			t.Fatalf("a night without faults has found the bug:\n%s", log)
		}
	}
	r.commitHarmless(1)
	r.afterStart = ` & until grep -qs 'failures="1"' capsize-runs/nightly/*/junit.xml; do kill -0 $!; sleep 0.1; done
		kill -KILL $!`
	_, log := r.runJob("1h")
	r.afterStart = ""
	killed, summary := r.lastNight()
	if !strings.Contains(summary, "1 failure: 1 new.") || !killed.Ended.IsZero() {
		t.Errorf("the killed night has left this summary:\n%s\n%s", summary, log)
	}
	proctest.Eventually(t, "the processes of the killed night end", func() bool {
		links, _ := filepath.Glob("/proc/[0-9]*/cwd")
		return !slices.ContainsFunc(links, func(link string) bool { return files.Same(link, r.last) })
	})
	night := r.wantNight("4m", "1 failure: 1 still there.", map[string]results.FailureState{guilty: results.FailureRemains})
	for _, name := range []string{"report.html", "summary.md"} {
		ticket := read(t, filepath.Join(r.last, "capsize-runs", night.Tests[0].Failures[0].Run.Path, name))
		if !strings.Contains(ticket, "commit "+guilty[:12]+" fails") {
			t.Errorf("%s lacks the guilty commit", name)
		}
	}
}

func TestACommitThatKeepsTheClusterFromStartingIsAFailure(t *testing.T) {
	testenv.Nightly(t)
	r := newNightlyRepository(t, virtualSearch)
	r.wantNight("20s", "No failure.", nil)
	r.commitHarmless(1)
	const correct, wrong = "func campaign() {", "func campaign() {\n\tif term >= 0 {\n\t\treturn\n\t}"
	guilty := r.commitEdit("raft.go", correct, wrong)
	r.wantNight("90s", "1 failure: 1 new.", map[string]results.FailureState{guilty: results.FailureNew})
	r.wantNight("30s", "1 failure: 1 still there.", map[string]results.FailureState{guilty: results.FailureRemains})
	r.commitEdit("raft.go", wrong, correct)
	r.wantNight("2m", "No failure; 1 gone.", map[string]results.FailureState{guilty: results.FailureGone})
}

func TestAFailureIsNotGoneInANightThatHasLostItsHook(t *testing.T) {
	testenv.Nightly(t)
	init := newChecker(t, "init", "--system", library.Hashicorp.Name, "--system-version", ".", "--ci", "gitlab",
		"--repository", "https://example.org/capsize")
	release := shipped.Release(library.Hashicorp.Name)
	if err := libraryedit.CopyRelease(t.Context(), init.Dir, library.Hashicorp.Module, release); err != nil {
		t.Fatal(err)
	}
	r := initNightlyRepository(t, init, "'*-virtual'")
	// Clients hardly notice that a node forgets its vote, so only the hooks find this bug.
	const correct, wrong = "r.persistVote(req.Term, req.Addr)", "r.persistVote(req.LastLogTerm, req.Addr)"
	r.commitEdit("raft.go", correct, wrong)
	// The headline may also count the library's known findings.
	_, log := r.runJob("60s")
	if night, _ := r.lastNight(); !strings.HasPrefix(night.Headline(), "1 failure: 1 first seen") {
		t.Fatalf("the first night has not found the bug:\n%s", log)
	}
	r.commitEdit("raft.go", wrong, correct)
	// No hook can follow the answer to a vote through a variable of the package.
	answer := regexp.MustCompile(`(?s)(func \(r \*Raft\) requestVote\(.*?)rpc\.Respond\(`)
	path := filepath.Join(r.dir, "raft.go")
	write(t, path, answer.ReplaceAllString(read(t, path), "var respond = (*RPC).Respond\n${1}respond(&rpc, "))
	r.commit("Answer through a variable")
	status, log := r.runJob("30s")
	_, summary := r.lastNight()
	for _, text := range []string{"1 not shown to be gone", "Lost checks", "the failure could go unnoticed"} {
		if status != 1 || !strings.Contains(summary, text) {
			t.Errorf("status %d, want 1 and %q in:\n%s\n%s", status, text, summary, log)
		}
	}
}

// nightlyRepository is a repository with a system and the generated jobs for GitLab.
type nightlyRepository struct {
	t       *testing.T
	dir     string
	checker string
	search  string
	// last is the checkout of the last night, from which the next one gets only what the job caches.
	last     string
	harmless int
	// afterStart follows the command of the job in its script.
	afterStart string
}

func newNightlyRepository(t *testing.T, search string) *nightlyRepository {
	t.Helper()
	init := newChecker(t, "init", "store.yaml", "--ci", "gitlab", "--repository", "https://example.org/capsize")
	if err := os.CopyFS(init.Dir, os.DirFS(filepath.Join(repository, "docs/examples/unchanged"))); err != nil {
		t.Fatal(err)
	}
	return initNightlyRepository(t, init, search)
}

// initNightlyRepository runs checker init in a directory with a system, and commits the result.
func initNightlyRepository(t *testing.T, init *checker, search string) *nightlyRepository {
	t.Helper()
	r := &nightlyRepository{t: t, dir: init.Dir, checker: init.Path, search: search}
	r.git("init", "-q", "-b", "main")
	if status := init.run(t); status != 0 {
		t.Fatalf("checker init: status %d\n%s", status, &init.out)
	}
	write(t, filepath.Join(r.dir, "capsize.yaml"), "nodes: 3\n")
	r.commit("Add the system")
	return r
}

func (r *nightlyRepository) git(args ...string) string {
	r.t.Helper()
	user := []string{"-c", "user.name=test", "-c", "user.email=test@example.org"}
	return command(r.t, r.dir, []string{"GIT_CONFIG_GLOBAL=" + os.DevNull}, "git", append(user, args...)...)
}

func (r *nightlyRepository) commit(subject string) (hash string) {
	r.t.Helper()
	r.git("add", ".")
	r.git("commit", "-q", "-m", subject)
	return r.git("rev-parse", "HEAD")
}

func (r *nightlyRepository) commitEdit(file, before, after string) (hash string) {
	r.t.Helper()
	path := filepath.Join(r.dir, file)
	text := read(r.t, path)
	if !strings.Contains(text, before) {
		r.t.Fatalf("%s lacks %q", file, before)
	}
	write(r.t, path, strings.Replace(text, before, after, 1))
	return r.commit("Change " + file)
}

func (r *nightlyRepository) commitHarmless(commits int) {
	r.t.Helper()
	for range commits {
		r.harmless++
		r.commitEdit("main.go", "func check(", fmt.Sprintf("const revision%d = true\n\nfunc check(", r.harmless))
	}
}

// runJob runs the script of the nightly job in a fresh checkout, and returns its exit status and its output.
func (r *nightlyRepository) runJob(budget string) (status int, log string) {
	r.t.Helper()
	var jobs map[string]struct {
		Variables map[string]string
		Script    []string
		Cache     struct{ Paths []string }
	}
	if err := yaml.Unmarshal([]byte(read(r.t, filepath.Join(r.dir, ".gitlab-ci.yml"))), &jobs); err != nil {
		r.t.Fatal(err)
	}
	job := jobs["capsize-nightly"]
	p := &project{t: r.t, dir: r.t.TempDir(), env: []string{
		"PATH=" + filepath.Dir(r.checker) + ":" + os.Getenv("PATH"), "GITHUB_BASE_REF=", "GITHUB_ACTIONS=",
	}}
	r.git("clone", "-q", ".", p.dir)
	if r.last != "" {
		command(r.t, r.last, nil, "sh", "-ec", `cp --parents `+strings.Join(job.Cache.Paths, " ")+` "$0"`, p.dir)
	}
	r.last = p.dir
	script := strings.Replace(strings.Join(job.Script, "\n"), "--budget 1h", "--budget "+budget+" --only "+r.search, 1)
	status = p.shell(script+r.afterStart, jobs[".capsize"].Variables)
	return status, p.log.String()
}

// lastNight returns the record and the summary of the last job.
func (r *nightlyRepository) lastNight() (night *results.Night, summary string) {
	r.t.Helper()
	pages, _ := filepath.Glob(filepath.Join(r.last, "capsize-runs/nightly/*/summary.md"))
	if len(pages) != 1 {
		r.t.Fatalf("the job has the summaries %q", pages)
	}
	if err := json.Unmarshal([]byte(read(r.t, filepath.Join(filepath.Dir(pages[0]), "nightly.json"))), &night); err != nil {
		r.t.Fatal(err)
	}
	return night, read(r.t, pages[0])
}

// wantNight runs a night, and compares its summary with a headline, and the states of its failures by their commits.
func (r *nightlyRepository) wantNight(budget, headline string, states map[string]results.FailureState) *results.Night {
	r.t.Helper()
	status, log := r.runJob(budget)
	r.t.Log(log)
	night, summary := r.lastNight()
	wantStatus := 1
	if strings.HasPrefix(headline, "No failure") {
		wantStatus = 0
	}
	if status != wantStatus || night.Headline() != headline {
		r.t.Errorf("status %d, want %d and %q:\n%s", status, wantStatus, headline, summary)
	}
	failures := night.Tests[0].Failures
	for _, f := range failures {
		if f.Culprit != "" && states[f.Culprit] == "" {
			r.t.Errorf("the innocent commit %s is named:\n%s", f.Culprit, summary)
		}
	}
	for commit, state := range states {
		isRight := func(f *results.NightFailure) bool { return f.State == state && r.leadsTo(commit, f, summary) }
		if !slices.ContainsFunc(failures, isRight) {
			r.t.Errorf("the failure of commit %s is not %s:\n%s", commit, state, summary)
		}
	}
	return night
}

// leadsTo reports whether a failure names a commit. With real processes a range that contains the commit suffices,
// because the bisection needs more time than these short nights can give it.
func (r *nightlyRepository) leadsTo(commit string, f *results.NightFailure, summary string) bool {
	r.t.Helper()
	isShown := func(hash string) bool { return f.State == results.FailureGone || strings.Contains(summary, hash[:12]) }
	if f.Culprit != "" {
		return f.Culprit == commit && isShown(commit)
	}
	if r.search != realSearch || f.Good == "" || f.Bad == "" {
		return false
	}
	return isShown(f.Bad) && strings.Contains(r.git("rev-list", f.Good+".."+f.Bad), commit)
}
