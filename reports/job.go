package reports

import (
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// Job is the CI job that made a run.
type Job = rundir.Job

// JobOf returns the job that the variables of GitHub Actions, GitLab or Jenkins describe. GitLab and Jenkins have an
// address for each archived file: that of dir is right if the job archives dir.
func JobOf(variable func(string) string, dir string) Job { return rundir.JobOf(variable, dir) }

// whereIn names a file with a local path: by its address, or by the path and the job that archives the file.
func whereIn(j Job, path string) string {
	switch {
	case j.Files != "":
		return j.File(filepath.Base(path))
	case j.Link != "":
		return path + " in the artifacts of " + j.Link
	}
	return path
}

// whereInMarkdown is whereIn for Markdown.
func whereInMarkdown(j Job, path string) string {
	switch {
	case j.Files != "":
		return strings.TrimSpace(markdownLink(whereIn(j, path)))
	case j.Link != "":
		return codeSpan(path) + " in the artifacts of" + markdownLink(j.Link)
	}
	return codeSpan(path)
}

// reportSentence returns the Markdown that names a report and the commit.
func reportSentence(j Job, path string) string {
	text := " Report: " + whereInMarkdown(j, path) + "."
	if j.Commit != "" {
		text += " Commit: " + codeSpan(j.Commit) + "."
	}
	return text
}

// jobProperties returns those of a JUnit suite.
func jobProperties(j Job, page string) []property {
	var list []property
	for _, p := range []property{{"report", j.File(page)}, {"job", j.Link}, {"commit", j.Commit}} {
		if p.Value != "" {
			list = append(list, property{p.Name, xmlText(p.Value)})
		}
	}
	return list
}
