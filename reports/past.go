package reports

import (
	"cmp"
	"time"

	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// Past is what earlier runs of a test say about a run that is invalid. The zero value says nothing.
type Past struct {
	Invalid   int         // invalid runs in a row, with this one
	Since     time.Time   // start of the first of them
	LastValid *EarlierRun // nil: none is known
}

// EarlierRun is an earlier run of the same test.
type EarlierRun struct {
	Started time.Time
	Job     rundir.Job
	Report  string // address relative to the later run's report; empty: the report is not on this machine
}

// Link returns the address of the run's report or CI job. CI servers archive each job separately, so their address
// comes first.
func (e *EarlierRun) Link() string { return cmp.Or(e.Job.File("report.html"), e.Report) }

const dayAndTime = "2 Jan 2006 15:04 UTC"

// since says since when the test fails.
func (p Past) since() string {
	switch {
	case p.Invalid > 1:
		return "invalid since " + p.Since.UTC().Format(dayAndTime) + ", " + plural(p.Invalid, "run") + " in a row"
	case p.LastValid != nil:
		return "invalid now, but was valid before"
	}
	return ""
}

// facts returns what the page shows.
func (p Past) facts() (list []fact) {
	if p.Invalid > 0 {
		list = append(list, fact{Key: "this test", Value: cmp.Or(p.since(), "no earlier verdict is known")})
	}
	if last := p.LastValid; last != nil {
		text := last.Started.UTC().Format(dayAndTime)
		if last.Job.Commit != "" {
			text += ", commit " + last.Job.Commit
		}
		list = append(list, fact{"last valid run", text, last.Link()})
	}
	return list
}
