// Package measure runs a search for each of some bugs, and prints which of them it has found and how fast.
package measure

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/suite"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/reports"
)

// Search is the search for one bug, or of a correct system.
type Search struct {
	Name   string
	Expect results.Expected
	// Run returns a result whose failures all count. An error ends the measurement.
	Run func(context.Context) (*results.Exploration, error)
}

// Row is the result of a search.
type Row struct {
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

// widths are those of the columns, which are fixed because each row is printed as soon as its search has ended.
var widths = []int{44, 9, 5, 7, 20}

// Run runs one search after the other, and returns their worst status. It prints a table, or a line of JSON for each.
func Run(ctx context.Context, searches []Search, out io.Writer, asJSON bool) (harness.Status, error) {
	if !asJSON {
		fmt.Fprint(out, reports.Table([][]string{{"name", "result", "tests", "seconds", "checker", "report"}}, widths...))
	}
	cases := make([]suite.Case[*results.Exploration], len(searches))
	for i, s := range searches {
		cases[i] = suite.Case[*results.Exploration]{Name: s.Name, Expect: s.Expect, Test: s.test}
	}
	return suite.Run(ctx, cases, 1, func(result suite.Result[*results.Exploration]) error {
		r := rowOf(result, searches[result.Index].Expect)
		if asJSON {
			return json.NewEncoder(out).Encode(r)
		}
		cells := []string{r.Name, r.Result, fmt.Sprint(r.Tests), fmt.Sprintf("%.1f", r.Seconds), r.Checker, r.Report}
		_, err := io.WriteString(out, reports.Table([][]string{cells}, widths...))
		return err
	})
}

func (s Search) test(ctx context.Context) (results.Outcome, *results.Exploration, error) {
	found, err := s.Run(ctx)
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return "", nil, fmt.Errorf("search for %s: %w", s.Name, err)
	}
	if len(found.Failures) == 0 && harness.Status(found.Status) == harness.StatusInvalid {
		return results.Valid, found, nil // None of its violations counts.
	}
	return suite.OutcomeOf(harness.Status(found.Status)), found, nil
}

func rowOf(result suite.Result[*results.Exploration], expect results.Expected) Row {
	found := result.Details
	r := Row{
		Name: result.Name, IsExpected: suite.StatusOf(result.Outcome) == harness.StatusValid,
		Tests: found.Tests, Seconds: found.Spent.Seconds(), Headline: found.Headline, Report: found.Page(),
	}
	if len(found.Failures) > 0 {
		first := found.Failures[0]
		r.Seconds = first.After.Seconds()
		r.Checker = first.Checker
		r.Headline = first.Headline
		r.Report = first.Report
	}
	switch status := harness.Status(found.Status); {
	case result.Outcome == results.Foreseen:
		r.Result = "found"
	case result.Outcome == results.Invalid:
		r.Result = "ACCUSED"
	case status == harness.StatusUnknown || status == harness.StatusFailed:
		r.Result = "UNDECIDED"
	case result.Outcome == results.Missed:
		r.Result = "MISSED"
	case status == harness.StatusInvalid:
		r.Result = "unrelated"
	case expect == results.ExpectEither:
		r.Result = "not found"
	default:
		r.Result = "valid"
	}
	return r
}
