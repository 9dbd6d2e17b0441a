package site

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Query selects and orders the runs of a list. It is the query of the page's address, so that people can share links.
type Query struct {
	Search                                 string // words, all of which must occur
	Verdict, System, Workload, Fault, Name string // empty: any
	Sort                                   string // one of the columns; empty: when
	Turned                                 bool   // the reverse of the column's default order
	Page                                   int    // from 1
}

// filters are the fields of a query with a list of values.
var filters = []struct {
	key, label string
	field      func(*Query) *string
	values     func(*Run) []string
}{
	{
		"verdict", "Verdict", func(q *Query) *string {
			return &q.Verdict
		}, func(r *Run) []string { return []string{r.State()} },
	},
	{"system", "System", func(q *Query) *string { return &q.System }, func(r *Run) []string { return []string{r.System} }},
	{
		"workload", "Workload", func(q *Query) *string {
			return &q.Workload
		}, func(r *Run) []string { return []string{r.Workload} },
	},
	{"fault", "Fault", func(q *Query) *string { return &q.Fault }, (*Run).FaultNames},
	{"name", "Test", func(q *Query) *string { return &q.Name }, func(r *Run) []string { return []string{r.Name} }},
}

// FaultNames returns the faults that took effect. The requested groups stand in for them only until the run is judged,
// because a schedule overrides those.
func (r *Run) FaultNames() []string {
	if r.Verdict == "" {
		return r.Nemesis
	}
	return slices.Sorted(maps.Keys(r.Faults))
}

// column is one by which the list can be sorted.
type column struct {
	Key, Label string
	Number     bool
	compare    func(a, b *Run) int
}

var columns = []column{
	{"verdict", "verdict", false, func(a, b *Run) int { return cmp.Compare(rank(a.State()), rank(b.State())) }},
	{"found", "finding", false, func(a, b *Run) int { return strings.Compare(a.Finding(), b.Finding()) }},
	{"name", "test", false, func(a, b *Run) int { return strings.Compare(a.Name, b.Name) }},
	{"when", "started (UTC)", false, func(a, b *Run) int { return b.Started.Compare(a.Started) }},
	{"took", "duration", true, func(a, b *Run) int { return cmp.Compare(b.Took(), a.Took()) }},
	{"seed", "seed", true, func(a, b *Run) int { return cmp.Compare(a.Seed, b.Seed) }},
}

// rank orders states by importance.
func rank(state string) int {
	return slices.Index([]string{inProgress, "invalid", "harness failed", notJudged, "unknown", "valid"}, state)
}

// ParseQuery reads a query from an address, and ignores unknown keys.
func ParseQuery(values url.Values) Query {
	q := Query{Search: values.Get("q"), Page: 1}
	for _, filter := range filters {
		*filter.field(&q) = values.Get(filter.key)
	}
	sort, turned := strings.CutPrefix(values.Get("sort"), "-")
	if slices.ContainsFunc(columns, func(c column) bool { return c.Key == sort }) {
		q.Sort, q.Turned = sort, turned
	}
	if page, err := strconv.Atoi(values.Get("page")); err == nil && page > 0 {
		q.Page = page
	}
	return q
}

// Address returns the address of the list with this query.
func (q Query) Address() string {
	values := make(url.Values)
	set := func(key, value string) {
		if value != "" {
			values.Set(key, value)
		}
	}
	set("q", q.Search)
	for _, filter := range filters {
		set(filter.key, *filter.field(&q))
	}
	if q.Turned {
		set("sort", "-"+cmp.Or(q.Sort, "when"))
	} else {
		set("sort", q.Sort)
	}
	if q.Page > 1 {
		set("page", strconv.Itoa(q.Page))
	}
	if len(values) == 0 {
		return "/"
	}
	return "/?" + values.Encode()
}

// Select returns the matching runs in the query's order, those in progress first.
func (q Query) Select(runs []Run) []*Run {
	words := strings.Fields(strings.ToLower(q.Search))
	chosen := make([]*Run, 0, len(runs))
	for i := range runs {
		if run := &runs[i]; q.matches(run) && run.contains(words) {
			chosen = append(chosen, run)
		}
	}
	compare := columns[slices.IndexFunc(columns, func(c column) bool { return c.Key == cmp.Or(q.Sort, "when") })].compare
	slices.SortStableFunc(chosen, func(a, b *Run) int {
		order := compare(a, b)
		if q.Turned {
			order = -order
		}
		return cmp.Or(lists.TrueFirst(a.GoesOn, b.GoesOn), order, b.Started.Compare(a.Started))
	})
	return chosen
}

func (q *Query) matches(run *Run) bool {
	for _, filter := range filters {
		if want := *filter.field(q); want != "" && !slices.Contains(filter.values(run), want) {
			return false
		}
	}
	return true
}

// contains reports whether the run's texts contain each of the words, which are in lower case.
func (r *Run) contains(words []string) bool {
	if len(words) == 0 {
		return true
	}
	text := strings.ToLower(fmt.Sprintln(r.Path, r.ID, r.Name, r.Rule, r.State(), r.Title, r.Kind, r.Headline, r.System,
		r.Release, r.Workload, r.Cluster, r.Seed, r.Capsize, r.FaultNames(), r.By))
	return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
}

// Directory is a page of another command among the runs: a nightly run or a comparison.
type Directory struct {
	Path string // below the runs, with slashes
	Main string // the file name of the page
	Made time.Time
}

// Search is the page of a search among the runs.
type Search struct {
	Directory
	Result struct{ Name, Verdict, Headline string } // from its explore.json
	// GoesOn is true while it is in progress.
	GoesOn bool
}

// List is the page with all runs.
type List struct {
	Page
	Query       Query
	Runs        []Run
	Nights      []Directory // the newest first
	Comparisons []Directory
	Power       []Directory // measurements with mutants
	Searches    []Search
	// ActiveNights has the nightly runs that are in progress.
	ActiveNights []Search
}

const maxRows = 100

// listView is what the template sees.
type listView struct {
	*List
	Filters       []filterView
	Columns       []columnView
	Rows          []*Run
	All           int // matching runs
	First, Last   int // on this page, from 1
	Newer, Older  string
	Filtered, Any bool
}

type filterView struct {
	Key, Label string
	Values     []choice
}

type choice struct {
	Value  string
	Chosen bool
}

type columnView struct {
	column
	Address string
	Sorted  string // as aria-sort has it; empty: not by this one
}

// Write writes the page.
func (l *List) Write(w io.Writer) error {
	l.Page = Page{Title: "Runs", Here: "/"}
	chosen := l.Query.Select(l.Runs)
	pages := max(1, (len(chosen)+maxRows-1)/maxRows)
	l.Query.Page = min(max(l.Query.Page, 1), pages)
	first := (l.Query.Page - 1) * maxRows
	view := &listView{List: l, All: len(chosen), Any: len(l.Runs) > 0, Rows: chosen[first:min(first+maxRows, len(chosen))]}
	view.First, view.Last = first+1, first+len(view.Rows)
	to := func(page int) string { q := l.Query; q.Page = page; return q.Address() }
	if l.Query.Page > 1 {
		view.Newer = to(l.Query.Page - 1)
	}
	if l.Query.Page < pages {
		view.Older = to(l.Query.Page + 1)
	}
	view.Filtered = l.Query.Search != ""
	for _, filter := range filters {
		chosen := *filter.field(&l.Query)
		view.Filtered = view.Filtered || chosen != ""
		view.Filters = append(view.Filters, filterView{filter.key, filter.label, choices(l.Runs, filter.values, chosen)})
	}
	for _, c := range columns {
		view.Columns = append(view.Columns, l.Query.heading(c))
	}
	return write(w, "list", view)
}

// heading returns the head of a column, which links to the list in its order, or in reverse.
func (q Query) heading(c column) columnView {
	view := columnView{column: c}
	if c.Key == cmp.Or(q.Sort, "when") {
		view.Sorted = "ascending"
		if q.Turned != (c.Key == "when" || c.Key == "took") { // these columns begin with the latest, the longest
			view.Sorted = "descending"
		}
		q.Turned = !q.Turned
	} else {
		q.Turned = false
	}
	q.Sort, q.Page = c.Key, 1
	view.Address = q.Address()
	return view
}

// choices returns the values that occur, in order.
func choices(runs []Run, of func(*Run) []string, chosen string) []choice {
	seen := make(map[string]bool)
	if chosen != "" {
		seen[chosen] = true
	}
	for i := range runs {
		for _, value := range of(&runs[i]) {
			seen[value] = true
		}
	}
	var list []choice
	for value := range seen {
		if value != "" {
			list = append(list, choice{value, value == chosen})
		}
	}
	slices.SortFunc(list, func(a, b choice) int { return strings.Compare(a.Value, b.Value) })
	return list
}
