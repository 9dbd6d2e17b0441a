package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/results"
)

func itemsOf(s results.SearchSummary) []Field {
	return lists.Map(s.Items, func(item results.SummaryItem) Field { return Field(item) })
}

// writeSearchSummary writes everything but the verdict and the headline.
func writeSearchSummary(s results.SearchSummary, b *strings.Builder) {
	if text := describeLostChecks(s.LostChecks); text != "" {
		fmt.Fprintf(b, "\n**Lost checks:** %s\n", markdown(text, 1000))
	}
	writeChanged(s.Changed, b)
	writeWarnings(b, s.Warnings)
	b.WriteString("\n")
	for i, title := range s.Failures {
		fmt.Fprintf(b, "%d. **%s**\n", i+1, markdown(title, 200))
	}
	b.WriteString("\n")
	writeList(b, itemsOf(s), 3000)
}

// searchFields returns the same for a page or a terminal.
func searchFields(s results.SearchSummary) []Field {
	fields := []Field{{"lost", describeLostChecks(s.LostChecks)}}
	if isNotable(s.Changed) {
		fields = append(fields, Field{"changed", changedSummary(s.Changed)})
		fields = append(fields, changedFields(s.Changed, maxPlacesInHeading)...)
	}
	fields = append(fields, lists.Map(s.Warnings, func(text string) Field { return Field{"warning", text} })...)
	fields = append(fields, lists.Map(s.Failures, func(title string) Field { return Field{"failure", title} })...)
	return lists.Filter(append(fields, itemsOf(s)...), hasValue)
}

// concernsOf returns the fields of a night's searches that a terminal has room for, each only once. It leaves out those
// that only count what has happened, and the long lists of rules.
func concernsOf(t *results.NightTest) (fields []Field) {
	statistics := []string{
		"tests", "rules", "stages", "system", "clients", "faults", "events", "states", "preload", "code", "seed", "failure",
		"add", "not reached", "not tried",
	}
	for _, s := range t.Searches {
		for _, field := range searchFields(s) {
			if !slices.Contains(statistics, field.Key) && !slices.Contains(fields, field) {
				fields = append(fields, field)
			}
		}
	}
	return fields
}
