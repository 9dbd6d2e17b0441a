package rundir

import (
	"cmp"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/words"
)

// Job is the CI job that made a run.
type Job struct {
	Link   string `json:"link,omitempty"`   // address of the job's page
	Files  string `json:"files,omitempty"`  // address of the run's directory among the job's artifacts; empty: it has none
	Commit string `json:"commit,omitempty"` // under test
}

// JobOf returns the job that the variables of GitHub Actions, GitLab or Jenkins describe. GitLab and Jenkins have an
// address for each archived file: that of dir is right if the job archives dir.
func JobOf(variable func(string) string, dir string) Job {
	if absolute, err := filepath.Abs(dir); err == nil {
		dir = absolute
	}
	// below returns the address of dir, if it is in the job's workspace.
	below := func(root, artifacts string) string {
		path, err := filepath.Rel(root, dir)
		if root == "" || err != nil || !filepath.IsLocal(path) {
			return ""
		}
		return artifacts + (&url.URL{Path: filepath.ToSlash(path)}).EscapedPath()
	}
	var j Job
	switch {
	case variable("GITHUB_RUN_ID") != "":
		j.Link = cmp.Or(variable("GITHUB_SERVER_URL"), "https://github.com") + "/" + variable("GITHUB_REPOSITORY") +
			"/actions/runs/" + variable("GITHUB_RUN_ID")
		j.Commit = variable("GITHUB_SHA")
	case variable("CI_JOB_URL") != "":
		j.Link, j.Commit = variable("CI_JOB_URL"), variable("CI_COMMIT_SHA")
		j.Files = below(variable("CI_PROJECT_DIR"), j.Link+"/artifacts/file/")
	case variable("BUILD_URL") != "":
		j.Link, j.Commit = variable("BUILD_URL"), variable("GIT_COMMIT")
		j.Files = below(variable("WORKSPACE"), strings.TrimSuffix(j.Link, "/")+"/artifact/")
	}
	if !words.IsPlainLink(j.Link) || j.Files != "" && !words.IsPlainLink(j.Files) {
		return Job{Commit: j.Commit}
	}
	return j
}

// File returns the address of a file of the run, or that of the job. It is empty outside of CI.
func (j Job) File(name string) string {
	if j.Files == "" {
		return j.Link
	}
	return j.Files + "/" + name
}

// Beside returns the job with the address of another directory, which is relative to that of Files.
func (j Job) Beside(dir string) Job {
	if j.Files != "" {
		j.Files, _ = url.JoinPath(j.Files, (&url.URL{Path: dir}).EscapedPath()) // empty: the job's page remains
	}
	return j
}
