package results

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
)

// SearchSummary is what a search says about itself. Both its own summary and that of a night are written from it, so a
// night cannot leave anything out.
type SearchSummary struct {
	// Dir is set by a night, and is the directory of the search below the store. It is empty if there is none.
	Dir        string       `json:"dir,omitempty" mask:"-"`
	Verdict    string       `json:"verdict" mask:"-"`
	Headline   string       `json:"headline"`
	LostChecks []string     `json:"lostChecks,omitempty" mask:"-"`
	Changed    *ChangedCode `json:"changed,omitempty"`
	Warnings   []string     `json:"warnings,omitempty"`
	// Failures has the title of each failure.
	Failures []string `json:"failures,omitempty"`
	// Items say what was tested, and what was not or remains undecided.
	Items []SummaryItem `json:"items,omitempty"`
}

// SummaryItem is a line of a [SearchSummary].
type SummaryItem struct {
	Key   string `json:"key" mask:"-"`
	Value string `json:"value"`
}

// Summary returns the summary of the search, without the runs of its failures.
func (e *Exploration) Summary() SearchSummary {
	fields := e.Covered()
	add := func(key string, texts ...string) {
		if text := strings.Join(texts, ", "); !strings.Contains(e.Headline, text) {
			fields = slices.Insert(fields, len(fields)-1, Field{key, text}) // the seed remains the last item
		}
	}
	rulesThat := func(are func(Rule) bool) []string {
		return lists.Map(lists.Filter(e.Rules, are), func(r Rule) string { return r.Name })
	}
	add("not reached", rulesThat(func(r Rule) bool { return r.Result == RuleNotReached && !r.NotTried })...)
	add("not tried", rulesThat(func(r Rule) bool { return r.NotTried })...)
	// The headline of a search with a failure does not have these two.
	add("left out", lists.Filter(e.LeftOut, func(what string) bool { return !strings.Contains(e.Headline, what) })...)
	add("doubt", e.Obstacle.Reason)
	return SearchSummary{
		Verdict: e.Verdict, Headline: e.Headline, LostChecks: e.LostChecks, Changed: e.Coverage.Changed,
		Warnings: e.Warnings, Failures: lists.Map(e.Failures, func(f Failure) string { return f.Title }),
		Items: lists.Map(fields, func(f Field) SummaryItem { return SummaryItem(f) }),
	}
}

// ByCount lists names with their counts, the largest first.
func ByCount(counts map[string]int) string {
	names := NamesByCount(counts)
	for i, name := range names {
		names[i] = fmt.Sprintf("%s %d", name, counts[name])
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

// Covered returns what the tests have reached, why some have no result, and how to search deeper.
func (e *Exploration) Covered() []Field {
	c := e.Coverage
	fields := []Field{{"tests", e.effort()}}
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
				strings.ReplaceAll(strings.Trim(fmt.Sprint(c.Nodes), "[]"), " ", ", "), ByCount(c.Workloads))},
			{"faults", fmt.Sprintf("%s; %d began at a log line or a role change", ByCount(c.Faults), c.Triggered)},
			{"events", c.events()},
			{"states", "distinct states of the cluster after each quarter of the time: " + strings.Join(growth, ", ")},
		}...)
	}
	if c.Preloaded > 0 {
		fields = append(fields, Field{"preload", words.Plural(c.Preloaded, "test") + " began with a large state"})
	}
	fields = append(fields, c.codeFields()...)
	fields = append(fields, e.knownFields()...)
	for _, f := range e.Suspects {
		fields = append(fields, Field{"suspect", fmt.Sprintf("%s: %s\n%s", f.Title, f.Doubt, f.Report)})
	}
	for _, u := range e.Undecided {
		fields = append(fields, Field{"unknown", fmt.Sprintf("%s (%s): %s\n%s", words.Plural(u.Tests, "test"), u.Reason,
			words.Short(words.OneLine(u.Example), 300), u.Report)})
	}
	for _, note := range e.Remarks() {
		fields = append(fields, Field{"note", note})
	}
	for _, advice := range e.Advice {
		fields = append(fields, Field{"add", advice})
	}
	return append(fields, Field{"seed", strings.TrimSpace(fmt.Sprint(e.Seed, " ", e.Shard))})
}

// events returns what the statuses and logs have shown. If they name no leader, the number of elections is unknown.
func (c Coverage) events() string {
	logs := fmt.Sprintf("%s about snapshots, %s of log lines", words.GroupedPlural(c.Snapshots, "log line"),
		words.GroupedPlural(c.Templates, "kind"))
	if c.Elections == 0 {
		return "observed " + logs + "; no status or log line has named a leader"
	}
	return "observed " + words.GroupedPlural(c.Elections, "election") + ", " + logs
}

// TestCounts returns how many tests ran in what time, and how many were decided unless all of them were.
func (e *Exploration) TestCounts() string {
	counts := fmt.Sprintf("%d in %s", e.Tests, words.Duration(e.Spent))
	if e.Decided == e.Tests {
		return counts
	}
	return fmt.Sprintf("%s, %d decided", counts, e.Decided)
}

// effort returns how many tests ran, and how much virtual time they had.
func (e *Exploration) effort() string {
	tests := e.TestCounts()
	switch {
	case e.Virtual == 0:
		return tests
	case e.Parallel == 0 || e.Virtual < e.Spent*time.Duration(e.Parallel): // the factor would be rounded to 0 or 1
		return tests + "; " + words.Duration(e.Virtual) + " of virtual time"
	}
	return tests + fmt.Sprintf("; %s of virtual time, %.0f times real time for each of %s", words.Duration(e.Virtual),
		e.Virtual.Seconds()/e.Spent.Seconds()/float64(e.Parallel), words.Plural(e.Parallel, "simulator"))
}

// Remarks returns the notes, and a warning if the machine was too slow.
func (e *Exploration) Remarks() []string {
	if 2*e.Overloaded <= e.Tests {
		return e.Notes
	}
	warning := fmt.Sprintf("the machine was overloaded during %s, which hides a system that stops serving; a lower "+
		"--parallel or --rate may help", words.Plural(e.Overloaded, "test"))
	return append([]string{warning}, e.Notes...)
}

// NamesByCount returns the names of counts, that of the largest first.
func NamesByCount(counts map[string]int) []string {
	return slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(counts[b]-counts[a], strings.Compare(a, b))
	})
}

// KnownRow says how often the tests of a search have met a known finding.
type KnownRow struct {
	Text   string
	Report string // of the run that was kept; empty: none was
}

func (e *Exploration) knownFields() []Field {
	return lists.Map(e.KnownRows(), func(row KnownRow) Field {
		return Field{"known", strings.TrimSuffix(row.Text+"\n"+row.Report, "\n")}
	})
}

// KnownRows returns a row for each known finding of the system file, and for each shipped one that a test has met.
func (e *Exploration) KnownRows() (rows []KnownRow) {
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
		rows = append(rows, KnownRow{text, c.Report})
	}
	return rows
}
