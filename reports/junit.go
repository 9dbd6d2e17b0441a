package reports

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
)

// testsuites is the root element of Ant's JUnit task, the strictest of the formats in use: every reader accepts it. The
// fields are in the order of its schema.
type testsuites struct {
	XMLName xml.Name    `xml:"testsuites"`
	Suites  []testsuite `xml:"testsuite"`
}

type testsuite struct {
	Package    string     `xml:"package,attr"`
	ID         int        `xml:"id,attr"`
	Name       string     `xml:"name,attr"`
	Timestamp  string     `xml:"timestamp,attr"`
	Host       string     `xml:"hostname,attr"`
	Tests      int        `xml:"tests,attr"`
	Failures   int        `xml:"failures,attr"`
	Errors     int        `xml:"errors,attr"`
	Skipped    int        `xml:"skipped,attr,omitempty"`
	Time       string     `xml:"time,attr"`
	Properties []property `xml:"properties>property"`
	Cases      []testcase `xml:"testcase"`
	Out        string     `xml:"system-out"`
	Err        string     `xml:"system-err"`
}

type property struct {
	Name  string `xml:"name,attr"`
	Value string `xml:"value,attr"`
}

type testcase struct {
	Class   string   `xml:"classname,attr"`
	Name    string   `xml:"name,attr"`
	Time    string   `xml:"time,attr"`
	Failure *trouble `xml:"failure"`
	Error   *trouble `xml:"error"`
	Skipped *skipped `xml:"skipped"`
	Out     string   `xml:"system-out,omitempty"`
}

type skipped struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

type trouble struct {
	Message string `xml:"message,attr"`
	Type    string `xml:"type,attr"`
	Text    string `xml:",chardata"`
}

// WriteJUnit writes one test suite with a test case for each checker, in the format of Ant's JUnit task. Invalid is a
// failure; unknown, and a failure of the harness, are errors. The suite of a run that is not valid never passes.
//
// A case is identified by the names of the run and the checker, which are the same in every nightly run. What differs
// between runs is in the suite's properties.
func WriteJUnit(w io.Writer, r *Run) error {
	r = r.masked()
	suite := newSuite(cmp.Or(r.Name, "run"), r.Started, append([]property{
		{"verdict", r.Verdict}, {"system", r.System}, {"seed", fmt.Sprint(r.Seed)},
		{"again", r.Command}, {"run", r.Dir}, {"capsize", r.Version},
	}, jobProperties(r.Job, "report.html")...))
	var took time.Duration
	for _, result := range r.Results {
		suite.addResult(r, result)
		took += result.Took
	}
	if len(r.Harness) > 0 {
		problems := strings.Join(r.Harness, "\n")
		suite.addResult(r, checkers.Result{Checker: "harness", Verdict: harnessFailed, Summary: problems})
	}
	if r.Verdict != string(checkers.Valid) && suite.Failures+suite.Errors == 0 {
		suite.addResult(r, checkers.Result{Checker: "verdict", Verdict: checkers.Verdict(r.Verdict), Summary: r.Headline})
	}
	suite.Time = xmlSeconds(took)
	out := new(terminal)
	out.everything(r)
	suite.Out = xmlText(out.String())
	return writeSuites(w, []testsuite{suite})
}

// newSuite returns a suite without cases. Runs, searches and nightly runs all fill it with [testsuite.add].
func newSuite(name string, started time.Time, properties []property) testsuite {
	for i := range properties {
		properties[i].Value = xmlText(properties[i].Value)
	}
	return testsuite{
		Package: "capsize", Name: xmlToken(name), Host: "localhost", Properties: properties,
		Timestamp: started.UTC().Format("2006-01-02T15:04:05"),
	}
}

// add names a case, and adds and counts it. Jenkins reads the part before the last dot of a class name as a package, so
// the suite's name has none there.
func (s *testsuite) add(name string, took time.Duration, c testcase) {
	c.Class = "capsize." + strings.ReplaceAll(s.Name, ".", "_")
	c.Name = xmlToken(name)
	c.Time = xmlSeconds(took)
	switch {
	case c.Skipped != nil:
		s.Skipped++
	case c.Failure != nil:
		s.Failures++
	case c.Error != nil:
		s.Errors++
	}
	s.Tests++
	s.Cases = append(s.Cases, c)
}

// newTrouble returns a failure or an error. GitLab shows its text and not its message, so the paragraphs are complete.
func newTrouble(message, verdict string, paragraphs ...string) *trouble {
	return &trouble{xmlText(oneLine(message)), xmlText(verdict), xmlText(strings.Join(paragraphs, "\n\n"))}
}

func writeSuites(w io.Writer, suites []testsuite) error {
	if _, err := io.WriteString(w, xml.Header); err != nil {
		return err
	}
	encoder := xml.NewEncoder(w)
	encoder.Indent("", "  ")
	if err := encoder.Encode(testsuites{Suites: suites}); err != nil {
		return err
	}
	_, err := io.WriteString(w, "\n")
	return err
}

// addResult adds a checker's test case.
func (s *testsuite) addResult(r *Run, result checkers.Result) {
	message, text := result.Summary, []string{result.Summary}
	if r.Title != "" && (result.Verdict == harnessFailed && r.Verdict == harnessFailed || r.isDeciding(result)) {
		message, text = r.Title, []string{r.Title, result.Summary}
		if r.explanation() == "" {
			text = text[:1]
		}
	}
	if proof := proofOf([]checkers.Result{result}); proof != "" {
		text = append(text, proof)
	}
	if c := r.crashOf(&result); c != nil {
		text[len(text)-1] = firstLine(text[len(text)-1])
		text = append(text, c.text())
	}
	text = append(text, "rerun: "+r.Command)
	if r.Dir != "" {
		text = append(text, "report: "+whereIn(r.Job, r.reportFile()))
	}
	what := newTrouble(message, string(result.Verdict), text...)
	var c testcase
	switch {
	case result.Skipped():
		c.Skipped = &skipped{Message: xmlText(oneLine(result.Summary))}
		if result.Needs != "" {
			c.Skipped.Text = xmlText("The check needs " + result.Needed() + ".")
		}
	case result.Verdict == checkers.Valid:
	case result.EffectiveVerdict() == checkers.Invalid:
		c.Failure = what
	default:
		c.Error = what
	}
	s.add(cmp.Or(result.Checker, "checker"), result.Took, c)
}

func xmlSeconds(d time.Duration) string { return fmt.Sprintf("%.3f", d.Seconds()) }

// xmlToken returns a name on one line that is not empty.
func xmlToken(s string) string { return cmp.Or(xmlText(oneLine(s)), "unnamed") }
