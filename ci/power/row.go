package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"

	"github.com/capsize-raft/capsize/ci/internal/mutants"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/results"
)

// row is the result of the search for one mutant.
type row struct {
	Name string `json:"name"`
	// Result is in capitals unless IsExpected is true.
	Result     string `json:"result"`
	IsExpected bool   `json:"expected"`
	Tests      int    `json:"tests"`
	// Seconds is the time until the first violation, or else until the end of the search.
	Seconds float64 `json:"seconds"`
	// Checker has found the violation, if there is one.
	Checker  string `json:"checker,omitempty"`
	Headline string `json:"headline"`
	// Report is the page of the violation, or else the page of the search.
	Report string `json:"report"`
}

// rowOf compares the result of a search with what the header of its mutant expects. Any checker may find a bug.
func rowOf(m mutants.Mutant, found *results.Exploration) row {
	r := row{
		Name: m.Name, Tests: found.Tests, Seconds: found.Spent.Seconds(), Headline: found.Headline, Report: found.Page(),
	}
	isInvalid := len(found.Failures) > 0
	if isInvalid {
		first := found.Failures[0]
		r.Seconds = first.After.Seconds()
		r.Checker = first.Checker
		r.Headline = first.Headline
		r.Report = first.Report
	}
	switch {
	case isInvalid && m.Correct != "":
		r.Result = "ACCUSED"
	case isInvalid:
		r.Result, r.IsExpected = "found", true
	case m.Correct == "" && !m.Expected():
		r.Result, r.IsExpected = "not found", true
	case harness.Status(found.Status) != harness.StatusValid:
		r.Result = "UNDECIDED"
	case m.Expected():
		r.Result = "MISSED"
	default:
		r.Result, r.IsExpected = "valid", true
	}
	return r
}

// rowFormat has fixed widths, because each row is printed as soon as its search has ended.
const rowFormat = "%-38s %-9s %5s %7s  %-20s %s\n"

func (r row) print(out io.Writer, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(out).Encode(r)
	}
	seconds := strconv.FormatFloat(r.Seconds, 'f', 1, 64)
	_, err := fmt.Fprintf(out, rowFormat, r.Name, r.Result, strconv.Itoa(r.Tests), seconds, r.Checker, r.Report)
	return err
}
