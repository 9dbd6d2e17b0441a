package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/results"
)

// A nightlyJob is the job that checker init generates for GitLab. As on a runner, each night gets a fresh checkout, and
// only the files that the job caches.
type nightlyJob struct {
	checker, system, repository string
	// arguments are those of the job's command, and cached is the pattern of its cache.
	arguments []string
	cached    string
	// lastCheckout is empty before the first night.
	lastCheckout string
}

// generate lets checker init write the job, and commits it.
func (j *nightlyJob) generate(ctx context.Context) error {
	command := exec.CommandContext(ctx, j.checker, "init", "--system", j.system, "--ci", "gitlab",
		"--repository", "https://example.org/capsize", "--ref", "main")
	command.Dir = j.repository
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", command, err, output)
	}
	text, err := os.ReadFile(filepath.Join(j.repository, ".gitlab-ci.yml"))
	if err != nil {
		return err
	}
	var jobs map[string]struct {
		Script []string
		Cache  struct{ Paths []string }
	}
	if err := yaml.Unmarshal(text, &jobs); err != nil {
		return fmt.Errorf("read the generated job: %w", err)
	}
	job := jobs["capsize-nightly"]
	if len(job.Script) != 1 || len(job.Cache.Paths) != 1 {
		return fmt.Errorf("want one command and one cached pattern in the generated job, not %+v", job)
	}
	replacer := strings.NewReplacer(`"$CHECKER_SYSTEM"`, j.system, "--budget 1h", "--budget "+nightBudget)
	j.arguments = strings.Fields(replacer.Replace(job.Script[0]))[1:]
	j.cached = job.Cache.Paths[0]
	if _, err := git(ctx, j.repository, "add", "."); err != nil {
		return err
	}
	_, err = git(ctx, j.repository, "commit", "--message", "Add the nightly job")
	return err
}

// run runs one night, and keeps its checkout and its output in dir. It needs a seed, because the default depends
// only on the date.
func (j *nightlyJob) run(ctx context.Context, dir string, seed int) (*results.Night, error) {
	checkout := filepath.Join(dir, "raft")
	if _, err := git(ctx, j.repository, "clone", ".", checkout); err != nil {
		return nil, err
	}
	if j.lastCheckout != "" {
		restore := exec.CommandContext(ctx, "sh", "-ec", "cp --parents "+j.cached+` "$0"`, checkout)
		restore.Dir = j.lastCheckout
		if output, err := restore.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("restore the cache: %w: %s", err, output)
		}
	}
	j.lastCheckout = checkout
	s := search{checker: j.checker, workingCopy: checkout, dir: dir}
	return ask[results.Night](ctx, s, "output", append(j.arguments, fmt.Sprint("--seed=", seed))...)
}
