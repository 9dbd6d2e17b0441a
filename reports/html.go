package reports

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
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

// page is what the frame needs to show a document.
type page struct {
	Title string
	// Class is the class of the body.
	Class  string
	Script template.JS
	// View is the input of the templates, which may call functions besides the common ones.
	View      any
	templates []string
	functions template.FuncMap
}

// WriteHTML writes a result as one page that needs no network. Any page but that of a run must be two directories below
// the runs, to whose reports it links.
func WriteHTML[R Result](w io.Writer, result R) error {
	p, err := documentOf(result).page()
	if err != nil {
		return err
	}
	frame := template.New("frame").Funcs(Words()).Funcs(p.functions).Funcs(template.FuncMap{
		"style":  func() template.CSS { return template.CSS(pageStyle()) }, // The style is our own.
		"brief":  func(s string) string { return words.ShortAtWord(oneLine(s), 500) },
		"policy": policy, "tone": tone, "upper": strings.ToUpper,
	})
	source := func(name string) string { return pageFile(name + ".html.tmpl") }
	template.Must(frame.Parse(source("frame")))
	template.Must(frame.New("body").Parse(lists.Join(p.templates, "", source)))
	var b bytes.Buffer
	if err := frame.Execute(&b, p); err != nil {
		return err
	}
	_, err = w.Write(Upright(b.Bytes()))
	return err
}

// pageData is what the templates of a run see.
type pageData struct {
	*Run
	Sentence   string // the heading
	Rest       string
	Cause      *causeView
	Code       []momentView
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

// PageStyle returns the content of [rundir.StyleFile], which lies beside each page because some servers, such as
// Jenkins, forbid the style in the page itself.
func PageStyle() []byte { return []byte(pageStyle()) }

// page has the verdict, its explanation, the time axis, and the tables. Without its script it is complete, and the time
// axis is a picture.
func (r *Run) page() (page, error) {
	data := &pageData{Run: r, Faults: r.shownFaults()}
	files := newNodeFiles(r)
	defer files.close()
	var err error
	if data.Timeline, err = timelineOf(r, histories.Operations(r.History), data.Faults, files); err != nil {
		return page{}, err
	}
	data.gather()
	data.prove(files)
	if data.Sentence = r.heading(); r.Verdict != string(checkers.Invalid) { // else the proof has it
		data.Rest = r.explanation()
	}
	data.explain(files)
	data.Facts, data.Contents = factsOf(r), data.contents()
	data.Faults, data.FaultsCut = limited(data.Faults, faultsListed)
	return page{
		Title:     strings.TrimSuffix(strings.ToUpper(r.Verdict)+": "+r.Name+": "+r.Title, ": "),
		Script:    template.JS(pageScript()), // The script is our own.
		View:      data,
		templates: []string{"report", "pictures", "timeline", "proof", "story"},
		functions: template.FuncMap{
			"describe": describeWithRevision,
			"ink":      inkOf,
			"textink":  textInkOf,
			"meaning":  meaning,
			"picture":  safePicture,
			"lines":    func(s string) []string { return strings.Split(strings.TrimSpace(s), "\n") },
			"first":    firstLine,
			"outcome":  outcome,
			"returned": returned,
			"took":     took,
			"download": download,
			"wall":     r.wall,
		},
	}, nil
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
func policy(script template.JS) string {
	ofScript := ""
	if script != "" {
		sum := sha256.Sum256([]byte(script))
		ofScript = "script-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'; frame-src 'self' file:; "
	}
	return "default-src 'none'; style-src 'self' file: 'unsafe-inline'; " + ofScript +
		"base-uri 'none'; form-action 'none'"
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
			repeats := func(t tableView) bool { return len(t.Rows) == 0 && strings.Contains(result.Summary, t.Text) }
			tables = slices.DeleteFunc(tables, repeats)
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

// Style returns the CSS that all pages share.
func Style() string { return pageFile("report.css") }

// Words returns the functions by which templates format values as the reports do.
func Words() template.FuncMap {
	return template.FuncMap{"clock": clock, "count": grouped, "duration": duration, "plural": plural, "sign": sign}
}

// Upright replaces the characters of a page that turn the direction of the text around them, by which a name could
// change how its neighbours read.
func Upright(page []byte) []byte { return bytes.Map(upright, page) }
