package reports

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"io"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

//go:embed page/*.css page/*.js page/*.tmpl
var pageFiles embed.FS

// pageFile returns an embedded file.
func pageFile(name string) string {
	data, err := pageFiles.ReadFile("page/" + name)
	if err != nil {
		panic(err)
	}
	return string(data)
}

func pageStyle() string {
	return pageFile("report.css") + pageFile("timeline.css") + pageFile("proof.css") + pageFile("night.css") +
		pageFile("comparison.css") + pageFile("search.css") + pageFile("story.css")
}

func pageScript() string {
	return pageFile("operations.js") + pageFile("pixels.js") + pageFile("picture.js") + pageFile("list.js") +
		pageFile("logs.js") + pageFile("timeline.js") + pageFile("report.js") + pageFile("copy.js")
}

var page = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("report").Funcs(template.FuncMap{
		"clock":    clock,
		"count":    grouped,
		"describe": describeWithRevision,
		"duration": duration,
		"ink":      inkOf,
		"textink":  textInkOf,
		"meaning":  meaning,
		"methods":  methodsOf,
		"picture":  safePicture,
		"lines":    func(s string) []string { return strings.Split(strings.TrimSpace(s), "\n") },
		"first":    firstLine,
		"notation": notationOf,
		"outcome":  outcome,
		"plural":   plural,
		"brief":    func(s string) string { return short(oneLine(s), 500) },
		"returned": returned,
		"sign":     sign,
		"took":     took,
		"download": download,
		"wall":     new(Run).wall, // replaced for each page
		"upper":    strings.ToUpper,
	}).Parse(pageFile("report.html.tmpl") + pageFile("pictures.html.tmpl") + pageFile("timeline.html.tmpl") +
		pageFile("proof.html.tmpl") + pageFile("story.html.tmpl")))
})

// pageData is what the template sees.
type pageData struct {
	*Run
	Style  template.CSS
	Script template.JS
	Policy string // of content security: this page's own script and nothing else

	Sentence   string // the heading
	Rest       string
	Cause      *causeView
	Crash      *crash   // that the title is about
	Notes      []string // those of the run, without the output of that crash
	Quotes     []logQuote
	Conditions []Field
	Setup      []string // the mistakes of the system file
	Story      *storyView
	Traffic    *trafficView
	Facts      []fact
	Contents   []Field // headings and their anchors
	Timeline   *timeAxis
	Groups     []tableView // empty: the system has one Raft group
	Violations []violationView
	Further    []checkers.Violation // listed without pictures
	LeftOut    int                  // violations beyond those
	Invariants []invariantView      // violated invariants of Raft
	Broken     []sectionView        // other invalid results
	Folded     []tableView          // below the list of checkers
	Faults     []faultView
	FaultsCut  int // faults that the table omits
	Coverage   []tableView
	Others     []sectionView
	Unchecked  []uncheckedView
}

// sectionView is a section of a checker's evidence.
type sectionView struct {
	Heading, Summary string
	Tables           []tableView
	First            bool // the page shows the section unfolded
	Situation        *checkers.Situation
	Excerpt          *excerptView
	Picture          *sequence
	Stacks           []stacksView
	Crash            *crash // nil if the page begins with it
	BelowCrash       bool   // the page begins with its crash
	result           checkers.Result
}

// Why returns what the section is about, in words if the evidence is of a known type.
func (s sectionView) Why() string {
	switch e := s.result.Evidence.(type) {
	case *checkers.ExitsEvidence:
		return "a node exited, although no fault explains it"
	case *checkers.LogsEvidence:
		return "a node logged what a correct node does not"
	case *checkers.LivenessEvidence:
		return lists.And(e.Silent) + " did not serve in time"
	case *checkers.AgreementEvidence:
		return "the nodes ended with different states"
	}
	return s.Heading
}

const (
	violationsDrawn  = 5
	violationsListed = 100
	faultsListed     = 500
	uncheckedListed  = 50
)

// StyleFile is the name of a file beside each page with the page's style: some servers, such as Jenkins, forbid the
// style in the page itself.
const StyleFile = rundir.StyleFile

// PageStyle returns the content of [StyleFile].
func PageStyle() []byte { return []byte(pageStyle()) }

// WriteHTML writes the report as one page that needs no network: the verdict, its explanation, the time axis, and the
// tables. Without its script it is complete, and the time axis is a picture.
func WriteHTML(w io.Writer, r *Run) error {
	r = r.masked()
	operations := histories.Operations(r.History)
	data := &pageData{
		Run: r, Style: template.CSS(pageStyle()), Script: template.JS(pageScript()), // both are ours
		Policy: policy(pageScript()),
		Faults: r.shownFaults(),
	}
	files := newNodeFiles(r)
	defer files.close()
	var err error
	if data.Timeline, err = timelineOf(r, operations, data.Faults, files); err != nil {
		return err
	}
	if t := data.Timeline; t != nil && len(t.groups) > 0 {
		data.Groups = viewTables([]checkers.Table{groupsTable(t.groups)})
	}
	data.gather()
	data.prove(files)
	if data.Sentence = r.heading(); r.Verdict != string(checkers.Invalid) { // else the proof has it
		data.Rest = r.explanation()
	}
	data.explain(files)
	data.Facts, data.Contents = factsOf(r, len(operations), data), data.contents()
	data.Faults, data.FaultsCut = limited(data.Faults, faultsListed)
	var b bytes.Buffer
	own, err := page().Clone()
	if err != nil {
		return err
	}
	if err := own.Funcs(template.FuncMap{"wall": r.wall}).Execute(&b, data); err != nil {
		return err
	}
	_, err = w.Write(bytes.Map(upright, b.Bytes()))
	return err
}

// download returns an address that contains a file, so that a link works without scripts and other files.
func download(text string) template.URL {
	return template.URL("data:application/octet-stream;base64," + base64.StdEncoding.EncodeToString([]byte(text)))
}

// upright replaces the characters that turn the direction of the text around them, by which a
// name could change how its neighbours read, and the control characters that would act on a terminal which prints
// the file. The page itself has none of them.
func upright(r rune) rune {
	if unicode.Is(unicode.Bidi_Control, r) || unicode.IsControl(r) && !unicode.IsSpace(r) {
		return utf8.RuneError
	}
	return r
}

// policy allows the page its own style and script and the pages beside it, and nothing else: text of a run could
// neither run nor load anything, even if it became markup.
func policy(script string) string {
	sum := sha256.Sum256([]byte(script))
	return "default-src 'none'; style-src 'self' file: 'unsafe-inline'; script-src 'sha256-" +
		base64.StdEncoding.EncodeToString(sum[:]) +
		"'; frame-src 'self' file:; base-uri 'none'; form-action 'none'"
}

// gather sorts the results' evidence into the page's sections.
func (d *pageData) gather() {
	for _, result := range d.Results {
		switch d.prominenceOf(result) {
		case asSkipped:
			d.Unchecked = append(d.Unchecked, uncheckedView{
				result.Checker, strings.TrimPrefix(result.Summary, checkers.NotChecked),
			})
			continue // its evidence is empty
		case asCutShort:
			d.Unchecked = append(d.Unchecked, uncheckedView{result.Checker, "not decided, because a node had crashed"})
			continue
		case asUndecided:
			d.Unchecked = append(d.Unchecked, uncheckedView{result.Checker, result.Summary})
		}
		section := sectionOf(result.Evidence)
		for _, why := range section.Undecided {
			if result.Verdict != checkers.Unknown || !strings.Contains(result.Summary, why) {
				d.Unchecked = append(d.Unchecked, uncheckedView{result.Checker, why})
			}
		}
		tables := viewTables(section.Tables)
		switch {
		case result.Verdict == checkers.Invalid && !hasProof(result):
			d.Broken = append(d.Broken, sectionView{
				Heading: result.Checker, Summary: withoutOutput(result).Summary, Tables: tables, result: result,
				First: d.isDeciding(result),
			})
		case section.Heading == faultsHeading:
			d.Coverage = append(d.Coverage, tables...)
		case section.Heading == "":
			d.Folded = append(d.Folded, tables...)
		case len(tables) > 0:
			d.Others = append(d.Others, sectionView{Heading: section.Heading, Tables: tables})
		}
	}
	if excused := excusedFindings(d.Results); len(excused.Rows) > 0 {
		d.Others = append(d.Others, sectionView{Heading: "Excused findings", Tables: viewTables([]checkers.Table{excused})})
	}
	var more int
	if d.Unchecked, more = limited(d.Unchecked, uncheckedListed); more > 0 {
		d.Unchecked = append(d.Unchecked, uncheckedView{"", fmt.Sprintf("and %d more: see verdict.json", more)})
	}
}

// hasProof reports whether the page explains an invalid result by its operations or events.
func hasProof(result checkers.Result) bool {
	switch result.Evidence.(type) {
	case *checkers.LinearizabilityEvidence, *checkers.FindingsEvidence, *checkers.InvariantsEvidence:
		return true
	}
	return false
}

// uncheckedView is something that no checker decided, and why.
type uncheckedView struct{ Checker, Why string }

// Source says which source of the system was tested, or is empty if that is unknown.
func (d *pageData) Source() string {
	if d.Job.Commit == "" || strings.Contains(d.Release, d.Job.Commit) {
		return short(oneLine(d.Release), 120)
	}
	return "commit " + short(oneLine(d.Job.Commit), 60)
}

// LongHeadline reports whether the headline needs smaller letters.
func (d *pageData) LongHeadline() bool { return utf8.RuneCountInString(d.Sentence) > 120 }
