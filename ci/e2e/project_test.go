package e2e

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// fakeSudo keeps only the variables that are named, like sudo-rs. It skips commands that name none, which install
// packages or change owners. Like any setuid program, it never sees LD_LIBRARY_PATH and TMPDIR.
const fakeSudo = `#!/bin/bash
[[ $1 == --preserve-env=* ]] || exit 0
unset LD_LIBRARY_PATH TMPDIR
IFS=, read -r -a names <<< "${1#*=}"
for name in "${names[@]}"; do [ ! -v "$name" ] || kept+=("$name=${!name}"); done
exec env -i PATH=/usr/bin:/bin "${kept[@]}" "${@:2}"
`

// fakeSetpriv records its arguments in the file setpriv.log, and runs the command as the same user.
const fakeSetpriv = `#!/bin/bash
echo "$*" >> setpriv.log
exec "${@:5}"
`

// fakeGo replaces the build of the checker in a job by a copy of the one that the tests have built.
const fakeGo = `#!/bin/bash
set -e
if [ "$1" = -C ]; then cd "$2"; shift 2; fi
[ "$1 $2 $3" = "build -ldflags=-s -o" ] && [ -f "$5/main.go" ]
mkdir -p "$(dirname "$4")"
cp "$BUILT_CHECKER" "$4"
`

// lostWrite matches the descriptions of the bug of testdata/mystore. They depend on the operations around the restart.
var lostWrite = regexp.MustCompile(`Lost write|Stale read|key \S+: .*read`)

func TestFromAnEmptyRepositoryToAFailingNightlyJob(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	t.Run("GitHub", func(t *testing.T) {
		t.Parallel()
		p := newProject(t, "github", false)
		command(t, p.dir, nil, actionlint(t), ".github/workflows/capsize.yml")
		if status, summary := p.gitHubJob("pull-request"); status != 0 {
			t.Errorf("the job for a pull request ends with %d:\n%s\n%s", status, summary, &p.log)
		}
		asUser := regexp.MustCompile(fmt.Sprintf(`^--reuid=%d .* -- printenv TMPDIR\n`, os.Getuid()))
		if calls := read(t, filepath.Join(p.dir, "setpriv.log")); !asUser.MatchString(calls) {
			t.Errorf("the install command did not run as the job's user: %q", calls)
		}
		if status, summary := p.gitHubJob("nightly"); status != 1 || !lostWrite.MatchString(summary) {
			t.Errorf("the nightly job ends with %d and this summary:\n%s\n%s", status, summary, &p.log)
		}
	})
	t.Run("GitLab", func(t *testing.T) {
		t.Parallel()
		p := newProject(t, "gitlab", false)
		if status, junit := p.gitLabJob("capsize-merge-request"); status != 0 || !strings.Contains(junit, "<testcase") {
			t.Errorf("the job for a merge request ends with %d:\n%s\n%s", status, junit, &p.log)
		}
		t.Run("the night", func(t *testing.T) {
			testenv.Nightly(t)
			if status, junit := p.gitLabJob("capsize-nightly"); status != 1 || !lostWrite.MatchString(junit) {
				t.Errorf("the nightly job ends with %d and this report:\n%s\n%s", status, junit, &p.log)
			}
		})
	})
}

// The test builds the last commit, without uncommitted changes.
func TestTheJobsOfAProjectBuildCapsize(t *testing.T) {
	testenv.Nightly(t)
	gitHub, gitLab := newProject(t, "github", true), newProject(t, "gitlab", true)
	if status, _ := gitHub.gitHubJob("pull-request"); status != 0 {
		t.Errorf("GitHub: status %d\n%s", status, &gitHub.log)
	}
	if status, _ := gitLab.gitLabJob("capsize-merge-request"); status != 0 {
		t.Errorf("GitLab: status %d\n%s", status, &gitLab.log)
	}
}

func actionlint(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "actionlint")
	command(t, "../tools", nil, "go", "build", "-o", program, "github.com/rhysd/actionlint/cmd/actionlint")
	return program
}

// project is the repository of a user, in which jobs run as on a runner.
type project struct {
	t   *testing.T
	dir string
	env []string
	log strings.Builder // of all jobs
}

// newProject runs checker init in an empty repository, and adds a store with a bug. Unless build is set, the repository
// of Capsize is a small stand-in.
func newProject(t *testing.T, platform string, build bool) *project {
	t.Helper()
	tools, capsize, ref := t.TempDir(), t.TempDir(), "v1"
	write(t, filepath.Join(tools, "sudo"), fakeSudo)
	write(t, filepath.Join(tools, "setpriv"), fakeSetpriv)
	if build {
		capsize, ref = absolute(t, repository), command(t, "", nil, "git", "rev-parse", "--short=12", "HEAD")
	} else {
		write(t, filepath.Join(tools, "go"), fakeGo)
		command(t, capsize, []string{"GIT_CONFIG_GLOBAL=" + os.DevNull}, "sh", "-ec",
			"git init -q; mkdir -p cmd/checker; touch cmd/checker/main.go; git add .; "+
				"git -c user.name=test -c user.email=test@example.org commit -q -m test; git tag v1")
	}
	init := newChecker(t, "init", "my store.yaml", "--ci", platform, "--repository", capsize, "--ref", ref)
	command(t, init.Dir, nil, "git", "init", "-q")
	if status := init.run(t); status != 0 {
		t.Fatalf("checker init: status %d\n%s", status, &init.out)
	}
	command(t, "", []string{"CGO_ENABLED=0"}, "go", "build", "-o", filepath.Join(init.Dir, "mystore"), "./testdata/mystore")
	system := filepath.Join(init.Dir, "my store.yaml")
	// This command fails if the job has lost the variable to sudo.
	write(t, system, mistakes.WithExamples(read(t, system))+"\ninstall: [printenv, TMPDIR]\n")
	// Few requests, so that the test needs little of the machine.
	write(t, filepath.Join(init.Dir, "capsize.yaml"), "nodes: 3\nrate: 200\nmin-ok: 5\nready-limit: 1m\n")
	return &project{t: t, dir: init.Dir, env: []string{
		"PATH=" + tools + ":" + os.Getenv("PATH"), "BUILT_CHECKER=" + init.Path, "TMPDIR=" + t.TempDir(),
	}}
}

// shortJobs makes the jobs take seconds. The store has no Raft, so a run without faults replaces the rules, and its
// report their checklist. The night has only kills, which show its bug at once.
var shortJobs = strings.NewReplacer(
	"command: rules", "arguments: --time-limit 2s --nemesis none",
	"checker rules", "checker run --time-limit 2s --nemesis none",
	"[capsize-runs/explore/*/junit.xml,", "[capsize-runs/mystore-*/*/junit.xml,",
	"--budget 1h", "--budget 30s --nemesis kill")

func (p *project) decode(file string, into any) {
	p.t.Helper()
	if err := yaml.Unmarshal([]byte(shortJobs.Replace(read(p.t, filepath.Join(p.dir, file)))), into); err != nil {
		p.t.Fatal(err)
	}
}

// shell runs a script as both platforms do, and returns its exit status.
func (p *project) shell(script string, variables map[string]string) int {
	p.t.Helper()
	shell := exec.CommandContext(p.t.Context(), "bash", "-eo", "pipefail", "-c", script)
	shell.Dir, shell.Env, shell.Stdout, shell.Stderr = p.dir, append(os.Environ(), p.env...), &p.log, &p.log
	for name, value := range variables {
		shell.Env = append(shell.Env, name+"="+value)
	}
	if err := shell.Run(); shell.ProcessState == nil {
		p.t.Fatal(err)
	}
	return shell.ProcessState.ExitCode()
}

var expression = regexp.MustCompile(`^\$\{\{ (.*) \}\}$`)

// gitHubJob runs the scripts of the action in a job, without a cache, and returns its exit status and its summary.
func (p *project) gitHubJob(name string) (status int, summary string) {
	p.t.Helper()
	type step struct {
		ID, Uses, Run string
		With, Env     map[string]string
	}
	var workflow struct {
		Jobs map[string]struct{ Steps []step }
	}
	var action struct {
		Inputs map[string]struct{ Default string }
		Runs   struct{ Steps []step }
	}
	p.decode(".github/workflows/capsize.yml", &workflow)
	steps := workflow.Jobs[name].Steps
	use := steps[slices.IndexFunc(steps, func(s step) bool { return strings.HasPrefix(s.Uses, "./") })]
	p.decode(use.Uses+"/action.yml", &action)
	context := make(map[string]string)
	for name, input := range action.Inputs {
		context["inputs."+name] = cmp.Or(use.With[name], input.Default)
	}
	temp := p.t.TempDir()
	outputs, page := filepath.Join(temp, "outputs"), filepath.Join(temp, "summary")
	write(p.t, page, "")
	for _, step := range action.Runs.Steps {
		variables := map[string]string{
			"GITHUB_ACTIONS": "true", "RUNNER_TEMP": temp, "GITHUB_OUTPUT": outputs, "GITHUB_PATH": os.DevNull,
			"GITHUB_STEP_SUMMARY": page,
		}
		for name, value := range step.Env {
			known := false
			if variables[name], known = context[expression.ReplaceAllString(value, "$1")]; !known {
				p.t.Fatalf("%s has no value", value)
			}
		}
		write(p.t, outputs, "")
		if status = p.shell(step.Run, variables); status != 0 {
			break
		}
		for line := range strings.Lines(read(p.t, outputs)) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			context["steps."+step.ID+".outputs."+name] = value
		}
	}
	return status, read(p.t, page)
}

// gitLabJob runs the scripts of a job, and returns its exit status and the reports that GitLab would show.
func (p *project) gitLabJob(name string) (status int, junit string) {
	p.t.Helper()
	var jobs map[string]struct {
		Extends   string
		Variables map[string]string
		Before    []string `yaml:"before_script"`
		Script    []string
		After     []string `yaml:"after_script"`
		Artifacts struct{ Reports struct{ Junit []string } }
	}
	p.decode(".gitlab-ci.yml", &jobs)
	job := jobs[name]
	base := jobs[job.Extends]
	status = p.shell(strings.Join(append(base.Before, job.Script...), "\n"), base.Variables)
	p.shell(strings.Join(base.After, "\n"), base.Variables)
	for _, pattern := range job.Artifacts.Reports.Junit {
		reports, _ := filepath.Glob(filepath.Join(p.dir, pattern))
		for _, report := range reports {
			junit += read(p.t, report)
		}
	}
	return status, junit
}
