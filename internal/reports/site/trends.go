package site

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/results"
)

// Trends is the page with the history of each test.
type Trends struct {
	Page
	Runs []Run // the newest first
	// Searches has the results of whole searches, the newest first. They replace the runs of their tests.
	Searches []Run
	Name     string // only this test; empty: all
	Search   string // part of the tests' names
	Shown    int    // page, from 1
}

const (
	maxStrip = 60 // runs of a test, the latest
	maxTests = 50 // on a page
)

// test is all runs of one name.
type test struct {
	Name    string
	Last    Run
	Runs    int
	Nights  []night
	Returns int // changes to a verdict that the test had before
	Judged  int // pairs of runs with verdicts
	Phases  []phase
	Repeats int // repetitions of its last failure
	Failed  int // those that reproduced it
	Courses []course

	latest string // date of the last phase
}

// phase is a row of runs with the same verdict.
type phase struct {
	Verdict string
	Since   time.Time
	Nights  int // dates with a run
}

// Flaky returns the share of runs in which the verdict changed back. It is 0 for a test that has had one verdict ever
// since a change.
func (t *test) Flaky() float64 { return float64(t.Returns) / float64(max(t.Judged, 1)) }

// Course describes the verdicts: "valid for 9 nights, invalid since 17 Dec".
func (t *test) Course() string {
	if len(t.Phases) == 0 {
		return "no verdict"
	}
	last := t.Phases[len(t.Phases)-1]
	if len(t.Phases) == 1 {
		return last.String()
	}
	text := last.Verdict + " since " + last.Since.UTC().Format("2 Jan")
	if before := t.Phases[len(t.Phases)-2]; t.Returns == 0 {
		return before.String() + ", " + text
	}
	return text
}

func (p phase) String() string { return p.Verdict + " for " + words.Plural(p.Nights, "night") }

// add adds the next run with a verdict.
func (t *test) add(run Run) {
	if len(t.Phases) > 0 {
		t.Judged++
	}
	if len(t.Phases) == 0 || t.Phases[len(t.Phases)-1].Verdict != run.Verdict {
		if slices.ContainsFunc(t.Phases, func(p phase) bool { return p.Verdict == run.Verdict }) {
			t.Returns++
		}
		t.Phases = append(t.Phases, phase{Verdict: run.Verdict, Since: run.Started})
		t.latest = ""
	}
	if date := run.Started.UTC().Format(time.DateOnly); date != t.latest {
		t.Phases[len(t.Phases)-1].Nights++
		t.latest = date
	}
}

// night has the runs of one date.
type night struct {
	Day  string // of the month; the month where it begins
	Runs []Run  // in order of time
}

// nights groups the latest runs, which are given newest first, by date and in order of time.
func nights(runs []Run, most int) []night {
	var list []night
	for _, run := range slices.Backward(runs[:min(len(runs), most)]) {
		date := run.Started.UTC()
		if len(list) == 0 || day(list[len(list)-1].Runs[0].Started) != day(date) {
			label := "2"
			if len(list) == 0 {
				label = "Jan 2"
			} else if date.Day() == 1 {
				label = "Jan"
			}
			list = append(list, night{Day: date.Format(label)})
		}
		last := &list[len(list)-1]
		last.Runs = append(last.Runs, run)
	}
	return list
}

// testOfSearch matches the name of a run that a search or a repetition of its failure has made. Its group is the name
// of the search.
var testOfSearch = lazy.Compile(`^(.+?)(?:` + results.Again + `|(?:` + results.Again + `)?-\d+)$`)

// withSearches returns the runs, in which the searches replace their tests. Each of those has a name of its own, so it
// has no trend.
func (t *Trends) withSearches() []Run {
	isSearch := lists.Set(lists.Map(t.Searches, func(r Run) string { return r.Name }))
	single := lists.Filter(t.Runs, func(r Run) bool {
		match := testOfSearch.FindStringSubmatch(r.Name)
		return match == nil || !isSearch[match[1]]
	})
	return append(single, t.Searches...)
}

// tests groups the runs by name: first those whose last run failed, then the flaky ones.
func (t *Trends) tests() []*test {
	byName, repeats := make(map[string][]Run), make(map[string][]Run)
	for _, run := range t.withSearches() {
		if of, repeat := strings.CutSuffix(run.Name, results.Again); repeat && t.Name != run.Name {
			repeats[of] = append(repeats[of], run)
		} else if (t.Name == "" || run.Name == t.Name) && strings.Contains(strings.ToLower(run.Name),
			strings.ToLower(t.Search)) {
			byName[run.Name] = append(byName[run.Name], run)
		}
	}
	list := make([]*test, 0, len(byName))
	for name, runs := range byName {
		one := &test{Name: name, Last: runs[0], Runs: len(runs), Nights: nights(runs, maxStrip)}
		decided := slices.IndexFunc(runs, func(r Run) bool { return r.Decided() })
		for i, run := range slices.Backward(runs[:min(len(runs), maxStrip)]) {
			// An undecided run between decided ones is no change of the system.
			if run.Decided() || run.Verdict == "unknown" && (decided < 0 || i < decided) {
				one.add(run)
			}
		}
		one.repeated(runs, repeats[name])
		list = append(list, one)
	}
	slices.SortFunc(list, func(a, b *test) int {
		return cmp.Or(cmp.Compare(rank(a.Last.State()), rank(b.Last.State())), cmp.Compare(b.Flaky(), a.Flaky()),
			strings.Compare(a.Name, b.Name))
	})
	return list
}

// repeated counts the repetitions that reproduced the last failure.
func (t *test) repeated(runs, repeats []Run) {
	last := slices.IndexFunc(runs, func(r Run) bool { return r.Verdict == "invalid" })
	if last < 0 {
		return
	}
	for _, run := range repeats {
		if run.Seed == runs[last].Seed && run.Verdict != "" && run.Verdict != "harness failed" {
			t.Repeats++
			if run.Verdict == "invalid" {
				t.Failed++
			}
		}
	}
}

type trendsView struct {
	*Trends
	Tests         []*test
	All           int
	Newer, Older  int
	First, Latest int
}

// Write writes the page.
func (t *Trends) Write(w io.Writer) error {
	t.Page = Page{Title: "Trends", Here: "/trends"}
	tests := t.tests()
	pages := max(1, (len(tests)+maxTests-1)/maxTests)
	t.Shown = min(max(t.Shown, 1), pages)
	view := &trendsView{Trends: t, All: len(tests), First: (t.Shown-1)*maxTests + 1}
	view.Tests = tests[view.First-1 : min(view.First-1+maxTests, len(tests))]
	view.Latest = view.First - 1 + len(view.Tests)
	view.Newer = t.Shown - 1
	if t.Shown < pages {
		view.Older = t.Shown + 1
	}
	for _, one := range view.Tests {
		one.measure()
	}
	return write(w, "trends", view)
}

// course is a measure over time.
type course struct {
	Name  string
	Last  string
	Usual string // the interquartile range of the runs before
	Off   bool   // the last value is far worse
	Chart *chart
}

// measures are the figures with trends. Each has one value for each run, and the single samples where there are
// several.
var measures = []struct {
	name   string
	of     func(*Run) (value float64, all []float64)
	format func(float64) string
	more   bool // is better
}{
	{"recovery after leader loss", func(r *Run) (float64, []float64) {
		all := make([]float64, len(r.LeaderLoss.Times))
		for i, took := range r.LeaderLoss.Times {
			all[i] = took.Seconds()
		}
		return r.LeaderLoss.Median.Seconds(), all
	}, seconds, false},
	{
		"operations per second without faults", func(r *Run) (float64, []float64) {
			return r.PerSec, nil
		}, func(v float64) string { return fmt.Sprintf("%.0f/s", v) }, true,
	},
	{"latency p99", func(r *Run) (float64, []float64) { return r.P99.Seconds(), nil }, seconds, false},
}

func seconds(v float64) string { return words.Duration(time.Duration(v * float64(time.Second))) }

func (t *test) measure() {
	if t.Last.IsSearch {
		return // its tests differ from night to night
	}
	for _, m := range measures {
		c := course{Name: m.name, Last: "–", Chart: &chart{Width: float64(max(len(t.Nights), 1)), Height: 64}}
		var values []float64
		most := 0.0
		for _, night := range t.Nights {
			for i := range night.Runs {
				value, all := m.of(&night.Runs[i])
				if value > 0 {
					values = append(values, value)
					most = max(most, value, slices.Max(append(all, 0)))
				}
			}
		}
		if len(values) > 0 {
			c.draw(t.Nights, values, most, m.of, m.format)
			c.compare(values, m.format, m.more)
		}
		t.Courses = append(t.Courses, c)
	}
}

// draw shows each run as a dot, the medians of the dates as a line, and the interquartile range as a band.
func (c *course) draw(
	nights []night, values []float64, top float64, of func(*Run) (float64, []float64), format func(float64) string,
) {
	y := func(v float64) float64 { return 100 - 76*v/top } // below the label
	c.Last = format(values[len(values)-1])
	var band, line, single, dots outline
	if low, high, known := usual(values); known {
		band.box(0, y(high), c.Chart.Width, max(y(low)-y(high), 1))
	}
	for i, night := range nights {
		var ofNight []float64
		for k := range night.Runs {
			value, all := of(&night.Runs[k])
			if value <= 0 {
				continue
			}
			x := float64(i) + float64(k+1)/float64(len(night.Runs)+1)
			ofNight = append(ofNight, value)
			dots.dot(x, y(value))
			for _, one := range all {
				single.dot(x, y(one))
			}
		}
		if len(ofNight) > 0 {
			slices.Sort(ofNight)
			line.line(float64(i)+0.5, y(ofNight[len(ofNight)/2]))
		}
	}
	c.Chart.Shapes = []shape{
		{Class: "usual", D: band.String()}, {Class: "single", D: single.String()}, {Class: "course", D: line.String()},
		{Class: "run", D: dots.String()},
	}
	c.Chart.Labels = []label{{X: 0, Y: 0, Down: 11, Anchor: "start", Text: format(top)}}
	c.Chart.Alt = fmt.Sprintf("%s: %s in the last run, at most %s on %s.", c.Name, c.Last, format(top),
		words.Plural(len(nights), "date"))
}

// usual returns the interquartile range of all values but the last.
func usual(values []float64) (low, high float64, known bool) {
	before := slices.Sorted(slices.Values(values[:len(values)-1]))
	if len(before) < 4 {
		return 0, 0, false
	}
	return before[len(before)/4], before[(3*len(before)-1)/4], true
}

// compare compares the last value with those before. Only a worse one is marked.
func (c *course) compare(values []float64, format func(float64) string, more bool) {
	low, high, known := usual(values)
	if !known {
		return
	}
	c.Usual = format(low) + " to " + format(high)
	last, margin := values[len(values)-1], 1.5*(high-low)
	if more {
		c.Off = last < low-margin && last < 0.8*low
	} else {
		c.Off = last > high+margin && last > 1.25*high
	}
}

// Value returns a measure of a run for the table.
func (t *test) Value(i int, run Run) string {
	if value, _ := measures[i].of(&run); value > 0 {
		return measures[i].format(value)
	}
	return "–"
}
