package site

import (
	"html/template"
	"io"
	"path"
	"slices"
	"strings"
)

// File is one of a directory's files.
type File struct {
	Path string // below the directory, with slashes
	Size int64  // bytes
}

// RunPage is the page of a run with its files. It also shows directories of other commands, which have only a path and
// files.
type RunPage struct {
	Page
	Run
	Command  string // that repeats the run
	Files    []File
	More     int   // further files
	Same     []Run // runs of the same test, the newest first
	Main     string
	Progress []byte // of a run in progress, from [Progress.Write]
}

// about describes the files of a run, in the order of the list.
var about = []struct{ name, is string }{
	{"report.html", "the report"},
	{"index.html", "the report of the nightly run"},
	{"comparison.html", "the comparison"},
	{"summary.md", "the verdict in Markdown, for tickets and pull requests"},
	{"verdict.json", "the results of all checkers"},
	{"history.jsonl", "the history: one operation, fault or status change per line"},
	{"plan.yaml", "the resolved configuration"},
	{"schedule.yaml", "the planned faults"},
	{"resolved.yaml", "the faults with their actual targets"},
	{"junit.xml", "the verdict for CI servers"},
	{"run.json", "facts of the harness: nodes, versions, problems"},
	{"digest.json", "a summary of the run"},
	{"inventory.json", "the lengths and checksums of the evidence"},
}

type fileView struct {
	File
	Is string
}

// Listed returns the files, the most important first.
func (p *RunPage) Listed() []fileView {
	place := func(f File) int {
		if i := slices.IndexFunc(about, func(a struct{ name, is string }) bool { return a.name == f.Path }); i >= 0 {
			return i
		}
		return len(about)
	}
	list := make([]fileView, 0, len(p.Files))
	for _, f := range slices.SortedStableFunc(slices.Values(p.Files), func(a, b File) int { return place(a) - place(b) }) {
		view := fileView{File: f}
		switch i := place(f); {
		case i < len(about):
			view.Is = about[i].is
		case strings.HasPrefix(path.Base(f.Path), "trace.jsonl"):
			view.Is = "the node's trace: one protocol event per line"
		case strings.HasPrefix(f.Path, pictures):
			view.Is = "picture for mails and tickets"
		case path.Ext(f.Path) == ".log":
			view.Is = "the node's log"
		}
		list = append(list, view)
	}
	return list
}

// pictures is the directory of a run's pictures.
const pictures = "pictures/"

// Pictures returns the SVG pictures.
func (p *RunPage) Pictures() (list []string) {
	for _, f := range p.Files {
		if strings.HasPrefix(f.Path, pictures) && path.Ext(f.Path) == ".svg" {
			list = append(list, f.Path)
		}
	}
	return list
}

// Earlier returns the last judged run of the same test before this one.
func (p *RunPage) Earlier() *Run {
	for i := range p.Same {
		if p.Same[i].Started.Before(p.Started) && p.Same[i].Verdict != "" {
			return &p.Same[i]
		}
	}
	return nil
}

// Strip returns the runs of the same test by date.
func (p *RunPage) Strip() []night { return nights(p.Same, maxStrip) }

// Write writes the page.
func (p *RunPage) Write(w io.Writer) error {
	p.Title, p.Lives = strings.TrimSpace(p.State()+": "+p.Run.Path), p.GoesOn
	if p.ID == "" {
		p.Title = p.Run.Path
	}
	return write(w, "run", struct {
		*RunPage
		Live template.HTML
	}{p, template.HTML(p.Progress)}) // it was drawn by a template
}

// Lines is a part of a text file.
type Lines struct {
	Page
	Directory string // below the runs
	File      string // below the directory
	Lines     []Line
	Wanted    int // the requested line; 0: none
	Before    int // first line of the previous part; 0: none
	After     int // first line of the next part; 0: none
	Size      int64
}

// Line is one line.
type Line struct {
	Number int // from 1
	Text   string
	Cut    int // omitted bytes
}

// Write writes the page.
func (l *Lines) Write(w io.Writer) error {
	l.Title = l.File + " of " + l.Directory
	return write(w, "lines", l)
}

// WriteLinks writes the links that lead from the run's report to the other pages.
func (p *RunPage) WriteLinks(w io.Writer) error { return write(w, "links", p) }
