package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/results"
)

// earlierOutcomes describes the earlier outcomes: "valid in the last 6 nightly runs".
func earlierOutcomes(t *results.NightTest) string {
	if len(t.Before) == 0 {
		return "first run"
	}
	last, n := t.Before[len(t.Before)-1], 0
	for i := len(t.Before) - 1; i >= 0 && t.Before[i] == last; i-- {
		n++
	}
	if n == 1 {
		return fmt.Sprintf("%s in the last nightly run", last)
	}
	return fmt.Sprintf("%s in the last %d nightly runs", last, n)
}

// notice is a warning, with the issue that it concerns.
type notice struct{ Text, Link string }

// String returns both on one line.
func (n notice) String() string { return strings.TrimSpace(n.Text + " " + n.Link) }

// uncompared returns a notice for each reason why the night cannot tell whether failures are new or gone.
func (n night) uncompared() []notice {
	tests := n.Which(func(t *results.NightTest) bool { return t.Uncompared != "" })
	list := lists.Map(n.Orphans, func(orphan string) notice { return notice{Text: orphan} })
	for _, reason := range lists.Union(lists.Map(tests, func(t *results.NightTest) string { return t.Uncompared }), nil) {
		affected := lists.Filter(tests, func(t *results.NightTest) bool { return t.Uncompared == reason })
		isCompared := func(t results.NightTest) bool { return t.Uncompared != reason && t.Expect == "" }
		subject := ""
		if slices.ContainsFunc(n.Tests, isCompared) {
			subject = " " + titles(affected, 3)
		}
		list = append(list, notice{Text: fmt.Sprintf("This night cannot compare%s, because %s.", subject, reason)})
	}
	return list
}

func (n night) notices() []notice {
	list := n.uncompared()
	lacksVerdict := func(t *results.NightTest) bool {
		return t.IsSearch() && (t.Outcome == results.Unknown || t.Outcome == results.Failed)
	}
	for _, t := range n.Which(lacksVerdict) {
		list = append(list, notice{Text: fmt.Sprintf("%s has no verdict: %s", t.Title(), short(oneLine(t.Why), 300))})
	}
	for _, t := range n.Which(func(t *results.NightTest) bool { return !lacksVerdict(t) }) {
		for _, s := range lists.Filter(t.Searches, func(s results.SearchSummary) bool { return s.Verdict == harnessFailed }) {
			why := short(oneLine(s.Headline), 300)
			list = append(list, notice{Text: fmt.Sprintf("A search of %s has no verdict: %s", t.Title(), why)})
		}
	}
	for _, t := range n.Which(func(t *results.NightTest) bool { return t.Quarantine != nil }) {
		switch until := t.Quarantine.Until; {
		case t.Quarantine.Expired && t.HasFailed():
			list = append(list, notice{
				fmt.Sprintf("The quarantine of %s expired on %s, and the test still fails.", t.Title(), until), t.Quarantine.Issue,
			})
		case t.Quarantine.Expired && t.Outcome != results.NotRun:
			list = append(list, notice{
				fmt.Sprintf("The quarantine of %s expired on %s: remove it from the matrix.", t.Title(), until), t.Quarantine.Issue,
			})
		case t.Outcome == results.Valid:
			list = append(list, notice{
				fmt.Sprintf("%s is quarantined and passed; before: %s.", t.Title(), earlierOutcomes(t)), t.Quarantine.Issue,
			})
		}
	}
	for _, w := range n.Worse {
		list = append(list, notice{Text: w.String()})
	}
	isNewDoubt := func(t *results.NightTest) bool { return t.Outcome == results.Unknown && t.New() && len(t.Before) > 0 }
	for _, t := range n.Which(isNewDoubt) {
		list = append(list, notice{Text: fmt.Sprintf("%s is undecided; before: %s.", t.Title(), earlierOutcomes(t))})
	}
	failed := n.Which(func(t *results.NightTest) bool { return t.Outcome == results.Failed && len(t.Failed) > 0 })
	if len(failed) > 0 {
		list = append(list, notice{
			Text: fmt.Sprintf("The harness failed twice in %s, for example %s: %s", plural(len(failed), "test"),
				failed[0].Title(), short(oneLine(failed[0].What()), 300)),
		})
	}
	list = append(list, n.unreached()...)
	for _, note := range n.Notes {
		list = append(list, notice{Text: note})
	}
	return list
}

// left describes the tests that did not run.
func (n night) left() string {
	left := len(n.Tests) - n.Ran()
	switch {
	case left == 0:
		return ""
	case n.Ended.IsZero():
		return plural(left, "test") + " not finished: in progress, or the checker was killed; " +
			"the same command with --resume continues"
	default:
		return plural(left, "test") + " not run: the budget was used up, or the nightly run was interrupted, " +
			"unless a note gives another reason"
	}
}

// maxUnreached is the number of assertions of a system that the reports name.
const maxUnreached = 20

// unreached returns a notice for each system with assertions that no run reached. During a nightly run, later runs may
// reach them.
func (n night) unreached() []notice {
	if n.Ended.IsZero() {
		return nil
	}
	var systems []string
	names := make(map[string][]string)
	for _, a := range n.Assertions {
		if a.Reached {
			continue
		}
		if names[a.System] == nil {
			systems = append(systems, a.System)
		}
		name := a.Type + " " + short(oneLine(a.Message), 100)
		if a.Place != "" {
			name += " (" + a.Place + ")"
		}
		names[a.System] = append(names[a.System], name)
	}
	var list []notice
	for _, system := range systems {
		all := names[system]
		text := fmt.Sprintf("No run of %s reached %s: %s", system, plural(len(all), "assertion"),
			strings.Join(all[:min(len(all), maxUnreached)], "; "))
		if more := len(all) - maxUnreached; more > 0 {
			text += fmt.Sprintf("; and %d more, in nightly.json", more)
		}
		list = append(list, notice{Text: text + "."})
	}
	return list
}
