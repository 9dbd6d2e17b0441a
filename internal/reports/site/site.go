// Package site writes the web pages of "checker serve": the list of runs, a run, two runs side by side, trends over
// nightly runs, a run in progress, and files by line. Package internal/commands/serve reads the data and serves the
// pages.
//
// The pages are complete without their script, which saves clicks and updates runs in progress. They have no inline
// style or script, so that a policy can forbid both: text of a run could not act even if it became markup.
package site

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"html/template"
	"io"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/reports"
)

// Run is a run as the pages show it.
type Run struct {
	rundir.Digest
	Path   string // below the runs, with slashes: <name>/<time>
	GoesOn bool   // its checker is at work
	Judge  string // the command that judges the run; empty: the run needs none
	// IsSearch is true for the result of a whole search. Path is then the directory of its page.
	IsSearch bool
}

// Page returns the name of the file that shows the run.
func (r Run) Page() string {
	if r.IsSearch {
		return "index.html"
	}
	return "report.html"
}

// State returns the run's verdict, or why it has none.
func (r Run) State() string {
	if r.GoesOn {
		return inProgress
	}
	return cmp.Or(r.Verdict, notJudged)
}

const (
	inProgress = "in progress"
	notJudged  = "not judged" // its checker was killed, or the disk was full
)

// Took returns the duration of the run with setup and checks; 0 where it is unknown.
func (r Run) Took() time.Duration {
	if r.Ended.IsZero() {
		return 0
	}
	return r.Ended.Sub(r.Started)
}

// Page is the frame of each page.
type Page struct {
	Title string
	Here  string // the page's address in the navigation, if it is there
	Lives bool   // browsers without scripts reload it
}

//go:embed page/*.css page/*.js page/*.tmpl
var files embed.FS

// file returns an embedded file.
func file(name string) string {
	data, err := files.ReadFile("page/" + name)
	if err != nil {
		panic(err)
	}
	return string(data)
}

// Assets are the style and the script of all pages, by path.
var Assets = map[string]string{
	"/site.css": reports.Style() + file("site.css"),
	"/site.js":  file("site.js"),
}

// asset returns the address of an asset. It changes with the content, so that browsers can cache the asset.
func asset(path string) string {
	sum := sha256.Sum256([]byte(Assets[path]))
	return path + "?" + hex.EncodeToString(sum[:6])
}

var pages = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(reports.Words()).Funcs(template.FuncMap{
		"asset": asset, "at": Address, "tone": tone, "when": when, "ratio": ratio, "bytes": byteCount, "percent": percent,
	}).ParseFS(files, "page/*.tmpl"))
})

// write writes a page, or a part of one.
func write(w io.Writer, name string, data any) error {
	var b bytes.Buffer
	if err := pages().ExecuteTemplate(&b, name, data); err != nil {
		return err
	}
	_, err := w.Write(reports.Upright(b.Bytes()))
	return err
}

// Address returns the escaped path of a page or file.
func Address(parts ...string) string {
	var b strings.Builder
	for _, part := range parts {
		for name := range strings.SplitSeq(part, "/") {
			b.WriteString("/" + url.PathEscape(name))
		}
	}
	return b.String()
}

// tone returns the class of a verdict's colour.
func tone(state string) string {
	switch state {
	case "valid", "invalid", "unknown":
		return "verdict-" + state
	case inProgress:
		return "verdict-none"
	default:
		return "verdict-unknown"
	}
}

func when(t time.Time) string { return t.UTC().Format("2006-01-02 15:04") }
func day(t time.Time) string  { return t.UTC().Format("2006-01-02") }

// Trouble is an error page.
type Trouble struct {
	Page
	What string // the error
	Why  string // the reason, and the remedy
}

// Write writes the page.
func (t *Trouble) Write(w io.Writer) error { return write(w, "trouble", t) }
