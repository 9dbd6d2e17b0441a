package reports

import (
	"bytes"
	"encoding/xml"
	"html/template"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
	gmhtml "github.com/yuin/goldmark/v2/renderer/html"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/results"
)

const hostile = "</script></title><script>alert(1)</script><img src=x onerror=alert(2)>\"'&\x00\x1b[31m]]>`|\u202e\r\n## x\xff"

// hostileRun says the text wherever a run can say something.
func hostileRun(text string) *Run {
	r := invalidRun(200)
	r.Name, r.ID, r.Headline, r.System, r.Version, r.Dir, r.Command = text, text, text, text, text, text, text
	r.Notes, r.Harness, r.Plan = []string{text}, []string{text}, []Field{{text, text}}
	r.Hint = strings.ReplaceAll(text, "\n", "\n  ") // a hint has several lines
	r.Nodes = append([]string{text}, r.Nodes...)
	for i := range r.History {
		e := &r.History[i]
		e.Node, e.Error, e.Key = text, text, text
		switch {
		case e.Fault != nil:
			fault := *e.Fault
			fault.Name, fault.Target, fault.Detail, fault.Nodes, fault.Proof = text, text, text, []string{text}, []string{text}
			e.Fault, e.F = &fault, text
		case e.Status != nil:
			status := *e.Status
			status.Leader, status.Role = text, text
			e.Status = &status
		default:
			e.F = text
		}
	}
	r.History = append(r.History, histories.Event{Index: len(r.History), Time: fixtureSpan, Process: histories.Observer, Type: histories.Info, F: "exit", Node: text, Error: text})
	for i := range r.Results {
		r.Results[i].Checker, r.Results[i].Summary = text, text
	}
	v := &checkers.Find[*checkers.LinearizabilityEvidence](r.Results[0]).Violations[0]
	v.Key, v.Explanation, v.Picture = text, text, text
	v.Core[0].Node, v.Core[0].Error, v.Core[1].F, v.Around[0].Error = text, text, text, text
	checkers.Find[*checkers.LinearizabilityEvidence](r.Results[0]).Undecided = []checkers.Undecided{{Key: text, Reason: text}}
	r.Results[1].Verdict = checkers.Invalid
	checkers.Find[*checkers.LeadersEvidence](r.Results[1]).Conflicts = []checkers.LeaderConflict{{Term: 2, Claims: []checkers.Leadership{{Term: 2, Node: text, Source: text}}}}
	checkers.Find[*checkers.LeadersEvidence](r.Results[1]).Sources, checkers.Find[*checkers.LeadersEvidence](r.Results[1]).Terms[0].Source = []string{text}, text
	checkers.Find[*checkers.LivenessEvidence](r.Results[3]).Silent, checkers.Find[*checkers.LivenessEvidence](r.Results[3]).Answered[text] = []string{text}, 1
	checkers.Find[*checkers.FaultsEvidence](r.Results[4]).ByName[text], checkers.Find[*checkers.FaultsEvidence](r.Results[4]).Problems = 1, []string{text}
	r.Results = append(r.Results,
		checkers.Result{Checker: "errors", Verdict: checkers.Unknown, Summary: text, Evidence: &checkers.ErrorsEvidence{Kinds: []checkers.ErrorKind{{Text: text, Count: 3, Unexpected: true}}}},
		checkers.Result{Checker: "state-agreement", Verdict: checkers.Invalid, Summary: text, Evidence: &checkers.AgreementEvidence{
			States: []checkers.NodeState{{Node: text, Error: text, Parts: map[string]string{text: text}}},
		}})
	checkers.Find[*checkers.Statistics](r.Results[5]).Operations[text] = checkers.Counts{OK: 1}
	checkers.Find[*checkers.Statistics](r.Results[5]).Phases[0].Name = text
	return r
}

func plainText(w io.Writer, r *Run) error    { return WriteText(w, r, false) }
func colouredText(w io.Writer, r *Run) error { return WriteText(w, r, true) }

// of binds a writer to its result.
func of[R any](write func(io.Writer, R) error, result R) func(io.Writer) error {
	return func(w io.Writer) error { return write(w, result) }
}

// tags counts the elements of a page by name.
func tags(page string) map[string]int {
	counts := make(map[string]int)
	for _, tag := range regexp.MustCompile(`<([a-zA-Z]+)`).FindAllStringSubmatch(page, -1) {
		counts[strings.ToLower(tag[1])]++
	}
	return counts
}

func TestNothingThatARunSaysBecomesMarkup(t *testing.T) {
	page := written(t, WriteHTML, hostileRun(hostile))
	harmless := written(t, WriteHTML, hostileRun("harmless"))
	got, want := tags(page), tags(harmless)
	// Pictures leave out names that have no room, and lines split: these may differ.
	for _, tag := range []string{"script", "img", "style", "iframe", "link", "meta", "object", "form", "a", "title"} {
		if tag == "title" {
			continue
		}
		if got[tag] > want[tag] {
			t.Errorf("the page has %d <%s>, %d with harmless text", got[tag], tag, want[tag])
		}
	}
	if want["script"] != 2 || got["img"] != 0 {
		t.Errorf("the page has %d scripts and %d images, want its own 2 and 0", want["script"], got["img"])
	}
	if strings.Contains(page, "onerror=alert(2)>") {
		t.Error("an attribute of the run's got into the page")
	}
	if strings.Contains(page, "\u202e") {
		t.Error("the run turns the direction of the page's text")
	}
}

func TestAMarkedUpNameIsSeenByTheTestAbove(t *testing.T) {
	if tags("<p>" + hostile)["img"] != 1 {
		t.Error("the count of elements does not see an element")
	}
}

func TestThePageRefersToNothingButThePictureBesideIt(t *testing.T) {
	refers := regexp.MustCompile(`(?i)(?:href|src|action|data)="([^"]*)"|url\(([^)]*)\)|https?://[^\s"<]*`)
	for _, reference := range refers.FindAllString(written(t, WriteHTML, invalidRun(500)), -1) {
		switch reference {
		case `href="porcupine-k17.html"`, `src="porcupine-k17.html"`, "http://www.w3.org/2000/svg", "http://www.w3.org/1999/xlink", // the latter are names
			`href="style.css"`:
		default:
			if strings.HasPrefix(reference, `href="#`) {
				continue // a section of its own
			}
			t.Errorf("the page refers to %s", reference)
		}
	}
}

func TestOnlyAPageBesideTheReportIsLinkedTo(t *testing.T) {
	for name, want := range map[string]bool{
		"porcupine-k17.html": true, "a_b.c.html": true,
		"": false, "../x.html": false, "/etc/x.html": false, "javascript:alert(1)//.html": false, "//host/x.html": false, ".html": false,
		"..html": false, "x.html\n": false, "a b.html": false, "x.svg": false, "x%2f.html": false, `x\y.html`: false, hostile: false,
	} {
		if got := safePicture(name) != ""; got != want {
			t.Errorf("safePicture(%q) allows it: %t, want %t", name, got, want)
		}
	}
}

func TestThePolicyLetsThePagesOwnScriptRunAndNoOther(t *testing.T) {
	page := written(t, WriteHTML, invalidRun(500))
	_, rest, _ := strings.Cut(page, "<script>")
	script, _, _ := strings.Cut(rest, "</script>")
	if !strings.Contains(policy(template.JS(script)), "script-src 'sha256-") || policy(template.JS(script)) != policy(template.JS(pageScript())) {
		t.Error("the script in the page is not the one that the policy names")
	}
	if escaped := strings.ReplaceAll(policy(template.JS(script)), "'", "&#39;"); !strings.Contains(page, strings.ReplaceAll(escaped, "+", "&#43;")) {
		t.Error("the page does not carry the policy")
	}
}

func TestHostileTextDoesNotDriveTheTerminal(t *testing.T) {
	allowed := strings.NewReplacer(plainColour, "", dim, "", red, "", green, "", yellow, "")
	for _, r := range allowed.Replace(written(t, colouredText, hostileRun(hostile))) {
		if r < ' ' && r != '\n' || r == 0x7f || r == '\u202e' || r == '\ufffd' {
			t.Fatalf("the text holds %U", r)
		}
	}
	lines := strings.Split(written(t, plainText, hostileRun("a\nVALID  b")), "\n")
	if !slices.Contains(lines, "INVALID  Non-linearizable read on n1 or n3") || slices.Contains(lines, "VALID  b") {
		t.Errorf("the text has a line of the run: %q", lines)
	}
}

// restlessText is all that Markdown, and GitHub beyond it, makes something else of.
const restlessText = "@octocat #123 gh-12 me/it#4 https://x.example www.x.example me@x.example :tada: [a](javascript:alert(1)) ![b](//x/y.png) <b>c</b> " +
	"<!-- `d` --> | e | **f** __g__ ~~h~~ $i$ &lt; \\ [^1]: j <https://x.example> ``` k\n\n# l\n- m\n\n```\n<script>n</script>\n"

// rendered is a summary as GitHub renders it, but with any HTML let through.
func rendered(t testing.TB, summary string) string {
	t.Helper()
	var page bytes.Buffer
	source := []byte(summary)
	document := parser.New(parser.WithExtensions(extension.NewGFMParser(), extension.NewFootnoteParser())).Parse(source)
	renderer := gmhtml.New(gmhtml.WithUnsafe(),
		gmhtml.WithExtensions(extension.NewGFMHTMLRenderer(), extension.NewFootnoteHTMLRenderer()))
	if err := renderer.Render(&page, source, document); err != nil {
		t.Fatal(err)
	}
	return page.String()
}

var (
	inCode = regexp.MustCompile(`(?s)<code.*?</code>`)
	anyTag = regexp.MustCompile(`<[^>]*>`)
	alive  = regexp.MustCompile(`(?i)@\w|#\d|gh-\d|://|www\.|:tada:|\$`)
)

// staysText fails where a summary has other elements than that of a run which says nothing
// unusual, or text of which GitHub makes more.
func staysText(t testing.TB, summary string) {
	t.Helper()
	page := strings.ReplaceAll(inCode.ReplaceAllString(rendered(t, summary), ""), "<span>$</span>", " ")
	for _, tag := range anyTag.FindAllString(page, -1) {
		if name := strings.Trim(tag, "</>"); !slices.Contains([]string{"h2", "ol", "p", "strong", "ul", "li", "table", "thead", "tbody", "tr", "th", "td", "pre"}, name) {
			t.Errorf("the summary has an element %s", tag)
		}
	}
	if found := alive.FindString(anyTag.ReplaceAllString(page, "")); found != "" {
		t.Errorf("GitHub makes something of %q in\n%s", found, page)
	}
}

func TestHostileTextStaysTextInMarkdown(t *testing.T) {
	want := tags(rendered(t, written(t, WriteSummary, hostileRun("harmless"))))
	for _, text := range []string{hostile, restlessText, "1) a", "_www.x @www.x :a:tada:"} {
		summary := written(t, WriteSummary, hostileRun(text))
		staysText(t, summary)
		got := tags(rendered(t, summary))
		delete(got, "span") // around dollar signs
		if !maps.Equal(got, want) {
			t.Errorf("the summary has the elements %v, and %v with harmless text", got, want)
		}
	}
}

func TestHostileTextStaysTextInTheMarkdownOfSearchesAndNights(t *testing.T) {
	for _, text := range []string{hostile, restlessText} {
		search := &results.Exploration{Verdict: "invalid", Name: text, Headline: text, Dir: text, Notes: []string{text}}
		search.Failures = []results.Failure{{Kind: text, Title: text, Headline: text, Command: text, Run: &hostileRun(text).Run}}
		failed := ran(text, text, text, results.Invalid, text, text)
		failed.Search = text
		night := &results.Night{Tests: []results.NightTest{failed}, Notes: []string{text}, Command: text, Compared: text}
		for _, write := range []func(io.Writer) error{
			of(WriteSummary, search),
			func(w io.Writer) error { return WriteSummary(w, night) },
		} {
			var summary strings.Builder
			if err := write(&summary); err != nil {
				t.Fatal(err)
			}
			staysText(t, summary.String())
		}
	}
}

func TestAHintAfterNotesKeepsItsBackslashes(t *testing.T) {
	const hint = "known:\n  - {match: index \\[3\\]}"
	if page := rendered(t, written(t, WriteSummary, &Run{Notes: []string{"a"}, Hint: hint})); !strings.Contains(page, hint) {
		t.Error(page)
	}
}

func TestACommandWithBackticksIsOneCodeSpan(t *testing.T) {
	for command, want := range map[string]string{"a b": "` a b `", "a `b`": "`` a `b` ``", "``": "``` `` ```", "": "–"} {
		if got := string(codeSpan(command)); got != want {
			t.Errorf("codeSpan(%q) = %q, want %q", command, got, want)
		}
	}
}

func FuzzAnyTextGivesReportsThatParse(f *testing.F) {
	for _, seed := range []string{"", hostile, "{{.}}", "<!--", "<![CDATA[", "\u2028", "&#0;", "a\tb", strings.Repeat("`", 20)} {
		f.Add(seed)
	}
	harmless := invalidRun(20)
	want := tags(written(f, WriteHTML, harmless))
	f.Fuzz(func(t *testing.T, text string) {
		r := *harmless
		r.Name, r.Headline, r.Command, r.Plan, r.Version = text, text, text, []Field{{text, text}}, text
		got := tags(written(t, WriteHTML, &r))
		if got["script"] != want["script"] || got["style"] != want["style"] || got["li"] != want["li"] {
			t.Errorf("%q changed the page's structure", text)
		}
		var all testsuites
		if err := xml.Unmarshal([]byte(written(t, WriteJUnit, &r)), &all); err != nil {
			t.Errorf("%q makes XML that does not parse: %v", text, err)
		}
		staysText(t, written(t, WriteSummary, &r))
	})
}
