package results

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Stages is the table of the ways in which a search can interrupt the long procedures of Raft, row by row.
type Stages []Interruption

// Interruption is a cell of [Stages].
type Interruption struct {
	Procedure string `json:"procedure" mask:"-"`
	Stage     string `json:"stage" mask:"-"`
	By        string `json:"by" mask:"-"`

	// Tests counts those that have ended. The others of them did not come to the end of their script.
	Tests       int `json:"tests,omitempty"`
	Reached     int `json:"reached,omitempty"`     // valid, and the stage was observed
	Unconfirmed int `json:"unconfirmed,omitempty"` // valid, but the stage was not observed
	Failed      int `json:"failed,omitempty"`      // invalid after the interruption

	Evidence string `json:"evidence,omitempty"` // of the stage, if a test has reached it
	// Why says why no test has reached the stage. If there were no tests, the cell is not applicable for that reason.
	Why string `json:"why,omitempty"`
}

// Row returns the name of the cell's stage, with its procedure.
func (c Interruption) Row() string { return c.Procedure + "." + c.Stage }

// Add adds further tests of the same cell.
func (c *Interruption) Add(more Interruption) {
	c.Tests += more.Tests
	c.Reached += more.Reached
	c.Unconfirmed += more.Unconfirmed
	c.Failed += more.Failed
	c.Evidence = cmp.Or(c.Evidence, more.Evidence)
	c.Why = cmp.Or(c.Why, more.Why)
	if c.Reached > 0 {
		c.Why = ""
	}
}

// Merge returns the table with the tests of another search of the same system.
func (s Stages) Merge(other Stages) Stages {
	for _, more := range other {
		i := slices.IndexFunc(s, func(c Interruption) bool { return c.Row() == more.Row() && c.By == more.By })
		if i < 0 {
			s = append(s, more)
		} else {
			s[i].Add(more)
		}
	}
	return s
}

// Unobserved returns the rows that have had at least a number of tests, of which none has observed the stage.
func (s Stages) Unobserved(tests int) map[string]bool {
	unobserved := make(map[string]bool)
	for _, row := range s.Rows() {
		var sum Interruption
		for _, c := range row {
			sum.Add(c)
		}
		unobserved[row[0].Row()] = sum.Tests >= tests && sum.Reached == 0
	}
	return unobserved
}

// CellResult is the best result of the tests of a cell.
type CellResult struct{ Class, Sign, Words string }

var (
	cellFailed        = CellResult{"violated", "✗", "failed"}
	cellReached       = CellResult{"held", "✓", "reached"}
	cellUnconfirmed   = CellResult{"not-reached", "~", "unconfirmed"}
	cellMissed        = CellResult{"not-reached", "?", "missed"}
	cellUntried       = CellResult{"not-applicable", "·", "not tried"}
	cellNotApplicable = CellResult{"not-applicable", "–", "not applicable"}

	cellResults = []CellResult{cellFailed, cellReached, cellUnconfirmed, cellMissed, cellUntried, cellNotApplicable}
)

// Result returns the best result of the tests of the cell.
func (c Interruption) Result() CellResult {
	switch {
	case c.Failed > 0:
		return cellFailed
	case c.Reached > 0:
		return cellReached
	case c.Unconfirmed > 0:
		return cellUnconfirmed
	case c.Tests > 0:
		return cellMissed
	case c.Why == "":
		return cellUntried
	}
	return cellNotApplicable
}

// String counts the cells by their results.
func (s Stages) String() string {
	var counts []string
	for _, result := range cellResults {
		count := len(lists.Filter(s, func(c Interruption) bool { return c.Result() == result }))
		if count > 0 || result == cellReached {
			counts = append(counts, fmt.Sprint(count, " ", result.Words))
		}
	}
	return fmt.Sprintf("%d ways to interrupt a procedure: %s", len(s), strings.Join(counts, ", "))
}

// Rows returns the cells of each stage.
func (s Stages) Rows() (rows []Stages) {
	for _, c := range s {
		if last := len(rows) - 1; last >= 0 && rows[last][0].Row() == c.Row() {
			rows[last] = append(rows[last], c)
		} else {
			rows = append(rows, Stages{c})
		}
	}
	return rows
}

// Remark returns the evidence of a row's stage, or else why no test has reached it.
func (s Stages) Remark() string {
	var tried, all Interruption
	for _, c := range s {
		all.Add(c)
		if c.Tests > 0 {
			tried.Add(c)
		}
	}
	return cmp.Or(tried.Evidence, tried.Why, all.Why)
}
