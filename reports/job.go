package reports

import (
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// whereIn names a file with a local path: by its address, or by the path and the job that archives the file.
func whereIn(j rundir.Job, path string) string {
	switch {
	case j.Files != "":
		return j.File(filepath.Base(path))
	case j.Link != "":
		return path + " in the artifacts of " + j.Link
	}
	return path
}

// whereInMarkdown is whereIn for Markdown.
func whereInMarkdown(j rundir.Job, path string) string {
	switch {
	case j.Files != "":
		return strings.TrimSpace(markdownLink(whereIn(j, path)))
	case j.Link != "":
		return codeSpan(path) + " in the artifacts of" + markdownLink(j.Link)
	}
	return codeSpan(path)
}

// reportSentence returns the Markdown that names a report and the commit.
func reportSentence(j rundir.Job, path string) string {
	text := " Report: " + whereInMarkdown(j, path) + "."
	if j.Commit != "" {
		text += " Commit: " + codeSpan(j.Commit) + "."
	}
	return text
}

// jobProperties returns those of a JUnit suite.
func jobProperties(j rundir.Job, page string) []property {
	var list []property
	for _, p := range []property{{"report", j.File(page)}, {"job", j.Link}, {"commit", j.Commit}} {
		if p.Value != "" {
			list = append(list, property{p.Name, xmlText(p.Value)})
		}
	}
	return list
}
