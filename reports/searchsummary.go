package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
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
	fields := e.covered()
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

func (s SearchSummary) items() []Field {
	return lists.Map(s.Items, func(item SummaryItem) Field { return Field(item) })
}

// writeMarkdown writes everything but the verdict and the headline.
func (s SearchSummary) writeMarkdown(b *strings.Builder) {
	if text := describeLostChecks(s.LostChecks); text != "" {
		fmt.Fprintf(b, "\n**Lost checks:** %s\n", markdown(text, 1000))
	}
	s.Changed.writeMarkdown(b)
	writeWarnings(b, s.Warnings)
	b.WriteString("\n")
	for i, title := range s.Failures {
		fmt.Fprintf(b, "%d. **%s**\n", i+1, markdown(title, 200))
	}
	b.WriteString("\n")
	writeList(b, s.items(), 3000)
}

// fields returns the same for a page or a terminal.
func (s SearchSummary) fields() []Field {
	fields := []Field{{"lost", describeLostChecks(s.LostChecks)}}
	if s.Changed.isNotable() {
		fields = append(fields, Field{"changed", s.Changed.summary()})
		fields = append(fields, s.Changed.fields(maxPlacesInHeading)...)
	}
	fields = append(fields, lists.Map(s.Warnings, func(text string) Field { return Field{"warning", text} })...)
	fields = append(fields, lists.Map(s.Failures, func(title string) Field { return Field{"failure", title} })...)
	return lists.Filter(append(fields, s.items()...), hasValue)
}

// concerns returns the fields of a night's searches that a terminal has room for, each only once. It leaves out those
// that only count what has happened, and the long lists of rules.
func (t *NightTest) concerns() (fields []Field) {
	statistics := []string{
		"tests", "rules", "stages", "system", "clients", "faults", "events", "states", "preload", "code", "seed", "failure",
		"add", "not reached", "not tried",
	}
	for _, s := range t.Searches {
		for _, field := range s.fields() {
			if !slices.Contains(statistics, field.Key) && !slices.Contains(fields, field) {
				fields = append(fields, field)
			}
		}
	}
	return fields
}

// lostChecks returns the checks that any search of the night has lost.
func (n *Night) lostChecks() (lost []string) {
	for _, t := range n.Tests {
		for _, s := range t.Searches {
			lost = lists.Union(lost, s.LostChecks)
		}
	}
	return lost
}

// SearchDirs returns the directories of the test's searches below the store.
func (t *NightTest) SearchDirs() []string {
	dirs := append(lists.Map(t.Searches, func(s SearchSummary) string { return s.Dir }), t.Search, t.OtherSearch)
	return lists.Filter(lists.Union(dirs, nil), func(dir string) bool { return dir != "" })
}
