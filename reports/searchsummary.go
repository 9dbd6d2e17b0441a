package reports

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// SummaryOf returns the summary of a search, without the runs of its failures.
func SummaryOf(e *results.Exploration) results.SearchSummary {
	fields := coveredBy(e)
	add := func(key string, texts ...string) {
		if text := strings.Join(texts, ", "); text != "" {
			fields = slices.Insert(fields, len(fields)-1, Field{key, text}) // the seed remains the last item
		}
	}
	rulesThat := func(are func(results.Rule) bool) []string {
		return lists.Map(lists.Filter(e.Rules, are), func(r results.Rule) string { return r.Name })
	}
	isNotReached := func(r results.Rule) bool { return r.Result == results.RuleNotReached && !r.NotTried }
	add("not reached", rulesThat(isNotReached)...)
	add("not tried", rulesThat(func(r results.Rule) bool { return r.NotTried })...)
	if !e.InHeadline.HasLeftOut {
		add("left out", e.LeftOut...)
	}
	if !e.InHeadline.HasObstacle {
		add("doubt", e.Obstacle.Reason)
	}
	return results.SearchSummary{
		Verdict: e.Verdict, Headline: e.Headline, LostChecks: e.LostChecks, Changed: e.Coverage.Changed,
		Warnings: e.Warnings, Failures: lists.Map(e.Failures, func(f results.Failure) string { return f.Title }),
		Items: lists.Map(fields, func(f Field) results.SummaryItem { return results.SummaryItem(f) }),
	}
}

// byCount lists names with their counts, the largest first.
func byCount(counts map[string]int) string {
	names := namesByCount(counts)
	for i, name := range names {
		names[i] = fmt.Sprintf("%s %d", name, counts[name])
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

// coveredBy returns what the tests have reached, why some have no result, and how to search deeper.
func coveredBy(e *results.Exploration) []Field {
	c := e.Coverage
	fields := []Field{{"tests", effortOf(e)}}
	if len(e.Rules) > 0 && !e.OnlyRules {
		fields = append(fields, Field{"rules", e.Rules.String()})
	}
	if len(e.Stages) > 0 {
		fields = append(fields, Field{"stages", e.Stages.String()})
	}
	if e.Calibration != nil && !e.OnlyRules {
		var growth []string
		for quarter := range time.Duration(4) {
			growth = append(growth, words.Grouped(c.StatesBy((e.Spent*(quarter+1))/4+time.Millisecond)))
		}
		fields = append(fields, []Field{
			{"system", e.Calibration.String()},
			{"clients", fmt.Sprintf("%s succeeded, on %s nodes; tests by workload: %s",
				words.GroupedPlural(c.Operations, "operation"),
				strings.ReplaceAll(strings.Trim(fmt.Sprint(c.Nodes), "[]"), " ", ", "), byCount(c.Workloads))},
			{"faults", fmt.Sprintf("%s; %d began at a log line or a role change", byCount(c.Faults), c.Triggered)},
			{"events", eventsOf(c)},
			{"states", "distinct states of the cluster after each quarter of the time: " + strings.Join(growth, ", ")},
		}...)
	}
	if c.Preloaded > 0 {
		fields = append(fields, Field{"preload", words.Plural(c.Preloaded, "test") + " began with a large state"})
	}
	fields = append(fields, codeFields(c)...)
	fields = append(fields, knownFields(e)...)
	for _, f := range e.Suspects {
		fields = append(fields, Field{"suspect", fmt.Sprintf("%s: %s\n%s", f.Title, f.Doubt, f.Report)})
	}
	for _, u := range e.Undecided {
		fields = append(fields, Field{"unknown", fmt.Sprintf("%s (%s): %s\n%s", words.Plural(u.Tests, "test"), u.Reason,
			words.Short(words.OneLine(u.Example), 300), u.Report)})
	}
	for _, note := range remarksOf(e) {
		fields = append(fields, Field{"note", note})
	}
	for _, advice := range e.Advice {
		fields = append(fields, Field{"add", advice})
	}
	return append(fields, Field{"seed", strings.TrimSpace(fmt.Sprint(e.Seed, " ", e.Shard))})
}

// eventsOf returns what the statuses and logs have shown. If they name no leader, the number of elections is unknown.
func eventsOf(c results.Coverage) string {
	logs := fmt.Sprintf("%s about snapshots, %s of log lines", words.GroupedPlural(c.Snapshots, "log line"),
		words.GroupedPlural(c.Templates, "kind"))
	if c.Elections == 0 {
		return "observed " + logs + "; no status or log line has named a leader"
	}
	return "observed " + words.GroupedPlural(c.Elections, "election") + ", " + logs
}

// testCounts returns how many tests ran in what time, and how many were decided unless all of them were.
func testCounts(e *results.Exploration) string {
	counts := fmt.Sprintf("%d in %s", e.Tests, words.Duration(e.Spent))
	if e.Decided == e.Tests {
		return counts
	}
	return fmt.Sprintf("%s, %d decided", counts, e.Decided)
}

// effortOf returns how many tests ran, and how much virtual time they had.
func effortOf(e *results.Exploration) string {
	tests := testCounts(e)
	switch {
	case e.Virtual == 0:
		return tests
	case e.Parallel == 0 || e.Virtual < e.Spent*time.Duration(e.Parallel): // the factor would be rounded to 0 or 1
		return tests + "; " + words.Duration(e.Virtual) + " of virtual time"
	}
	return tests + fmt.Sprintf("; %s of virtual time, %.0f times real time for each of %s", words.Duration(e.Virtual),
		e.Virtual.Seconds()/e.Spent.Seconds()/float64(e.Parallel), words.Plural(e.Parallel, "simulator"))
}

// remarksOf returns the notes, and a warning if the machine was too slow.
func remarksOf(e *results.Exploration) []string {
	if 2*e.Overloaded <= e.Tests {
		return e.Notes
	}
	warning := fmt.Sprintf("the machine was overloaded during %s, which hides a system that stops serving; a lower "+
		"--parallel or --rate may help", words.Plural(e.Overloaded, "test"))
	return append([]string{warning}, e.Notes...)
}

// namesByCount returns the names of counts, that of the largest first.
func namesByCount(counts map[string]int) []string {
	return slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(counts[b]-counts[a], strings.Compare(a, b))
	})
}

// knownRow says how often the tests of a search have met a known finding.
type knownRow struct {
	Text   string
	Report string // of the run that was kept; empty: none was
}

func knownFields(e *results.Exploration) []Field {
	return lists.Map(knownRows(e), func(row knownRow) Field {
		return Field{"known", strings.TrimSuffix(row.Text+"\n"+row.Report, "\n")}
	})
}

// knownRows returns a row for each known finding of the system file, and for each shipped one that a test has met.
func knownRows(e *results.Exploration) (rows []knownRow) {
	for _, c := range e.Known {
		if c.Count == 0 && shipped.Has(c.Entry) {
			continue
		}
		text := fmt.Sprintf("%s in %s", words.OneLine(c.Title()), words.Plural(c.Count, "test"))
		if c.Count == 0 && c.Name == "" {
			text = c.Entry.String() + " never matched: correct it, or remove it if the bug is fixed"
		}
		if c.Note != "" {
			text += " (" + words.OneLine(c.Note) + ")"
		}
		rows = append(rows, knownRow{text, c.Report})
	}
	return rows
}

// protocolName matches the names of functions that probably belong to Raft, whose absence weakens a search most.
var protocolName = lazy.Compile(`(?i)(snapshot|vote|elect|append|commit|truncat|compact|member|transfer|recover|` +
	`restore)[^.]*$`)

// maxUnusedShown is the number of functions that a terminal names.
const maxUnusedShown = 5

// codeFields returns the summary with a few functions: the largest, and first those of the protocol.
func codeFields(c results.Coverage) []Field {
	text := c.CodeSummary()
	if text == "" {
		return nil
	}
	unused := c.AllCode().NeverRan
	isOfProtocol := make(map[string]bool)
	for _, f := range unused {
		isOfProtocol[f.Name] = protocolName.MatchString(f.Name)
	}
	slices.SortStableFunc(unused, func(a, b results.UnusedFunction) int {
		return cmp.Or(lists.TrueFirst(isOfProtocol[a.Name], isOfProtocol[b.Name]), b.Statements-a.Statements)
	})
	shown := unused[:min(len(unused), maxUnusedShown)]
	if len(shown) > 0 {
		text += ": " + lists.Join(shown, ", ", func(f results.UnusedFunction) string { return f.Name })
	}
	if len(shown) < len(unused) {
		text += " and others, which the page and " + rundir.SearchRecord + " list"
	}
	return []Field{{"code", text}}
}
