package reports

import (
	"cmp"
	"fmt"
	"html/template"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

func (n night) page() (page, error) {
	return page{
		Title: sign(n.Verdict()) + " Nightly run of " + n.Started.UTC().Format(time.DateOnly) + ": " + n.Headline(),
		Class: "night", View: n, templates: []string{"night"},
		functions: template.FuncMap{
			"rate": func(perSec float64) string { return grouped(int(perSec + 0.5)) },
			"report": func(r *results.NightRun) string {
				if r == nil || r.Path == "" {
					return ""
				}
				return "../../" + r.Path + "/report.html" // from nightly/<time>/index.html
			},
			"search":   func(dir string) string { return "../../" + dir + "/" + rundir.SearchPage },
			"short":    func(system string, t *results.NightTest) string { return strings.TrimPrefix(t.Title(), system+"-") },
			"coverage": coverageOf, "fields": searchFields, "lost": describeLostChecks,
			"groups": n.groups, "notices": n.notices, "left": n.left,
		},
	}, nil
}

// Facts returns the details of the page.
func (n night) Facts() []Field {
	return []Field{
		{"started", n.Started.UTC().Format("2006-01-02 15:04 UTC")}, {"duration", duration(n.Spent.Round(time.Second))},
		{"tests", grouped(n.Ran()) + " of " + grouped(len(n.Tests))}, {"concurrent runs", fmt.Sprint(n.Parallel)},
		{"machine", n.Machine}, {"Capsize", n.Capsize},
	}
}

// Harness returns the tests in which the harness has failed.
func (n night) Harness() []*results.NightTest {
	return n.Which(func(t *results.NightTest) bool { return len(t.Failed) > 0 })
}

// tone returns the class of an outcome in the page's style.
func tone(o any) string {
	switch o := results.Outcome(fmt.Sprint(o)); o {
	case results.Valid, results.Foreseen:
		return string(results.Valid)
	case results.Invalid, results.Missed:
		return string(results.Invalid)
	default:
		return string(results.Unknown)
	}
}

// system is the tests of one system, by name.
type system struct {
	Name  string
	Tests []*results.NightTest
	Left  []*results.NightTest // those that did not run
}

// Ran returns the tests with an outcome, the worst first.
func (s system) Ran() []*results.NightTest {
	ran := slices.DeleteFunc(slices.Clone(s.Tests), func(t *results.NightTest) bool { return t.Outcome == results.NotRun })
	slices.SortStableFunc(ran, func(a, b *results.NightTest) int { return badness(a.Word()) - badness(b.Word()) })
	return ran
}

// Counts counts the outcomes, the worst first: "1 invalid, 12 valid".
func (s system) Counts() string {
	count := make(map[string]int)
	for _, t := range s.Tests {
		count[t.Word()]++
	}
	var parts []string
	for _, word := range slices.SortedFunc(maps.Keys(count), func(a, b string) int {
		return cmp.Or(cmp.Compare(badness(a), badness(b)), cmp.Compare(a, b))
	}) {
		parts = append(parts, fmt.Sprintf("%d %s", count[word], word))
	}
	return strings.Join(parts, ", ")
}

func badness(word string) int {
	order := []string{string(results.Invalid), string(results.Missed), string(results.Failed), string(results.Unknown)}
	if at := slices.Index(order, word); at >= 0 {
		return at
	}
	return len(order)
}

// Open reports whether the page shows the tests unfolded: if any is not valid.
func (s system) Open() bool {
	return slices.ContainsFunc(s.Tests, func(t *results.NightTest) bool {
		return tone(t.Outcome) != string(results.Valid) && t.Outcome != results.NotRun
	})
}

// Systems groups the tests by their systems.
func (n night) Systems() []system {
	var list []system
	for _, t := range n.Which(func(*results.NightTest) bool { return true }) {
		i := slices.IndexFunc(list, func(s system) bool { return s.Name == t.System })
		if i < 0 {
			i, list = len(list), append(list, system{Name: t.System})
		}
		list[i].Tests = append(list[i].Tests, t)
		if t.Outcome == results.NotRun {
			list[i].Left = append(list[i].Left, t)
		}
	}
	slices.SortFunc(list, func(a, b system) int { return cmp.Compare(a.Name, b.Name) })
	return list
}
