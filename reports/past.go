package reports

import (
	"cmp"

	"github.com/capsize-raft/capsize/internal/results"
)

const dayAndTime = "2 Jan 2006 15:04 UTC"

// failingSince says since when the test fails.
func failingSince(p results.Past) string {
	switch {
	case p.Invalid > 1:
		return "invalid since " + p.Since.UTC().Format(dayAndTime) + ", " + plural(p.Invalid, "run") + " in a row"
	case p.LastValid != nil:
		return "invalid now, but was valid before"
	}
	return ""
}

// pastFacts returns what the page shows.
func pastFacts(p results.Past) (list []fact) {
	if p.Invalid > 0 {
		list = append(list, fact{Key: "this test", Value: cmp.Or(failingSince(p), "no earlier verdict is known")})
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
