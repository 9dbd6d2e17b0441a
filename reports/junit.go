package reports

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/record/rundir"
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

	took time.Duration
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

// WriteJUnit writes a result in the format of Ant's JUnit task. Its suites and cases have the same names in every
// nightly run, so what differs between runs is in the properties of a suite.
func WriteJUnit[R Tested](w io.Writer, result R) error {
	suites := secrets.Rewrite(testedDocumentOf(result).suites(), xmlText)
	for i := range suites {
		suites[i].ID = i
		suites[i].Time = xmlSeconds(suites[i].took)
	}
	text, err := xml.MarshalIndent(testsuites{Suites: suites}, "", "  ")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%s%s\n", xml.Header, text)
	return err
}

// newSuite returns a suite without cases. page is the file of the result among those that its job archives.
func newSuite(name string, started time.Time, job rundir.Job, page string, properties []property) testsuite {
	ofJob := []property{{"report", job.File(page)}, {"job", job.Link}, {"commit", job.Commit}}
	return testsuite{
		Package: "capsize", Name: xmlToken(name), Host: "localhost", Timestamp: started.UTC().Format("2006-01-02T15:04:05"),
		Properties: append(properties, lists.Filter(ofJob, func(p property) bool { return p.Value != "" })...),
	}
}

// newTrouble returns a failure or an error. GitLab shows its text and not its message, so the paragraphs are complete.
func newTrouble(message, verdict string, paragraphs ...string) *trouble {
	return &trouble{oneLine(message), verdict, strings.Join(paragraphs, "\n\n")}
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
	s.took += took
	s.Cases = append(s.Cases, c)
}

func xmlSeconds(d time.Duration) string { return fmt.Sprintf("%.3f", d.Seconds()) }

// xmlToken returns a name on one line that is not empty.
func xmlToken(s string) string { return cmp.Or(xmlText(oneLine(s)), "unnamed") }
