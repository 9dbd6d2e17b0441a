package reports

import (
	"cmp"
	"fmt"
	"html/template"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

var nightPage = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("night").Funcs(template.FuncMap{
		"brief": func(s string) string { return short(oneLine(s), 400) }, "duration": duration, "sign": sign, "tone": tone,
		"upper": strings.ToUpper,
		"mark":  results.Outcome.Mark, "rate": func(perSec float64) string { return grouped(int(perSec + 0.5)) },
		"plural": plural,
		"report": func(r *results.NightRun) string {
			if r == nil || r.Path == "" {
				return ""
			}
			return "../../" + r.Path + "/report.html" // from nightly/<time>/index.html
		},
		"search":   func(dir string) string { return "../../" + dir + "/" + rundir.SearchPage },
		"coverage": coverageOf, "fields": searchFields,
		"short": func(system string, t *results.NightTest) string { return strings.TrimPrefix(t.Title(), system+"-") },
	}).Parse(pageFile("night.html.tmpl")))
})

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

func (n night) systems() []system {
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

// WriteNightHTML writes a nightly run as one page that needs no network. The page is in a directory of its own below
// nightly/ in the store, and links to the reports of the runs there.
func WriteNightHTML(w io.Writer, record *results.Night) error {
	n := night{mask.Record(record)}
	data := struct {
		*results.Night
		Style    template.CSS
		Title    string
		Facts    []Field
		First    []group
		Rest     []group
		Closed   []group
		Searches []*results.NightTest
		Active   []string
		Lost     string
		Origin   string
		Notices  []notice
		Left     string
		Systems  []system
		Harness  []*results.NightTest
		Finished bool
	}{
		// the style is ours
		Night: n.Night, Style: template.CSS(pageStyle()), Title: n.Headline(), Notices: n.notices(), Left: n.left(),
		Systems: n.systems(), Finished: !n.Ended.IsZero(), Searches: n.Searched(), Origin: n.origin(),
		Active: n.Activities(), Lost: describeLostChecks(n.LostChecks()),
		Harness: n.Which(func(t *results.NightTest) bool { return len(t.Failed) > 0 }),
		Facts: []Field{
			{"started", n.Started.UTC().Format("2006-01-02 15:04 UTC")}, {"duration", duration(n.Spent.Round(time.Second))},
			{
				"tests", fmt.Sprintf("%s of %s", grouped(n.Ran()), grouped(len(n.Tests))),
			}, {"concurrent runs", fmt.Sprint(n.Parallel)},
			{"machine", n.Machine}, {"Capsize", n.Capsize},
		},
	}
	data.First = n.groups(n.OpenBugs(), n.SuspectedBugs())
	data.Closed = n.groups(n.ClosedBugs())
	if len(data.First) > maxFirst {
		data.First, data.Rest = data.First[:maxFirst], data.First[maxFirst:]
	}
	var b strings.Builder
	if err := nightPage().Execute(&b, data); err != nil {
		return err
	}
	_, err := io.WriteString(w, strings.Map(upright, b.String()))
	return err
}

// maxFirst is the number of groups of failures that the page shows unfolded.
const maxFirst = 5
