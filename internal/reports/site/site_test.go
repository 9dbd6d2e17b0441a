package site

import (
	"bytes"
	"fmt"
	"io"
	"net/url"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/live"
	"github.com/capsize-raft/capsize/reports"
)

var began = time.Date(2026, 12, 1, 1, 0, 0, 0, time.UTC)

// run is a run of a night, counted from the first of December.
func run(name string, night int, verdict string) Run {
	at := began.AddDate(0, 0, night)
	d := rundir.Digest{ID: fmt.Sprint(name, night), Name: name, Started: at, Ended: at.Add(time.Minute), System: "etcd", Workload: "register", Seed: uint64(night), Verdict: verdict}
	d.P99, d.PerSec = 40*time.Millisecond, 500
	return Run{Digest: d, Path: name + "/" + at.Format("20060102T150405Z")}
}

func TestAQueryChoosesAndOrdersRuns(t *testing.T) {
	going, killed, broken, fine := run("going", 0, ""), run("killed", 1, ""), run("broken", 2, "invalid"), run("fine", 3, "valid")
	going.GoesOn = true
	broken.Workload, broken.Headline, broken.Faults = "queue", "Element 7 was lost", map[string]int{"kill": 2}
	fine.System, fine.Ended = "nats", fine.Ended.Add(time.Hour)
	all := []Run{fine, broken, killed, going}
	for query, want := range map[string]string{
		"":                           "going fine broken killed",
		"sort=-when":                 "going killed broken fine",
		"sort=verdict":               "going broken killed fine",
		"sort=name":                  "going broken fine killed",
		"sort=took":                  "going fine broken killed",
		"sort=seed":                  "going killed broken fine",
		"sort=nonsense&page=-3":      "going fine broken killed",
		"verdict=invalid":            "broken",
		"verdict=not+judged":         "killed",
		"verdict=in+progress":        "going",
		"system=nats":                "fine",
		"workload=queue":             "broken",
		"fault=kill":                 "broken",
		"name=fine":                  "fine",
		"name=fin":                   "",
		"q=LOST+element":             "broken",
		"q=lost+valid&verdict=valid": "",
	} {
		values, err := url.ParseQuery(query)
		if err != nil {
			t.Fatal(err)
		}
		parsed := ParseQuery(values)
		var names []string
		for _, chosen := range parsed.Select(all) {
			names = append(names, chosen.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%q gives %q, want %q", query, got, want)
		}
		back, err := url.Parse(parsed.Address())
		if err != nil {
			t.Fatal(err)
		}
		if again := ParseQuery(back.Query()); again != parsed {
			t.Errorf("%q has the address %s, which is read as %+v", query, back, again)
		}
	}
}

func TestATestIsFlakyWhereItsVerdictChangesBack(t *testing.T) {
	series := func(verdicts string) (runs []Run) {
		words := map[rune]string{'v': "valid", 'i': "invalid", 'h': "harness failed", '.': "", 'u': "unknown"}
		for night, letter := range verdicts {
			runs = append([]Run{run("test", night, words[letter])}, runs...)
		}
		return runs
	}
	for verdicts, want := range map[string]struct {
		flaky  float64
		course string
	}{
		"vvvvv": {0, "valid for 5 nights"}, "viviv": {0.75, "valid since 5 Dec"}, "i": {0, "invalid for 1 night"},
		"vvvii": {0, "valid for 3 nights, invalid since 4 Dec"}, "vhvhv": {0, "valid for 3 nights"}, "h": {0, "no verdict"},
		"vuvui": {0, "valid for 2 nights, invalid since 5 Dec"}, "vvu": {0, "valid for 2 nights, unknown since 3 Dec"},
		"vviv": {1. / 3, "valid since 4 Dec"}, "v.v": {0, "valid for 2 nights"},
	} {
		one := (&Trends{Runs: series(verdicts)}).tests()[0]
		if one.Flaky() != want.flaky || one.Course() != want.course {
			t.Errorf("%s: flaky %v, %q, want %v", verdicts, one.Flaky(), one.Course(), want)
		}
	}
	many := series(strings.Repeat("v", 400))
	if got := len((&Trends{Runs: many}).tests()[0].Nights); got != maxStrip {
		t.Errorf("%d nights are shown of 400", got)
	}
}

func TestRepeatsOfAFailureBelongToItsTest(t *testing.T) {
	runs := []Run{run("test", 3, "valid"), run("test-again", 2, "valid"), run("test-again", 2, "invalid"), run("test-again", 2, "invalid"), run("test", 2, "invalid"), run("test-again", 1, "valid"), run("test", 1, "invalid")}
	tests := (&Trends{Runs: runs}).tests()
	if len(tests) != 1 || tests[0].Runs != 3 || tests[0].Repeats != 3 || tests[0].Failed != 2 {
		t.Errorf("%+v", tests[0])
	}
	if alone := (&Trends{Runs: runs, Name: "test-again"}).tests(); len(alone) != 1 || alone[0].Runs != 4 {
		t.Errorf("asked for by name: %+v", alone)
	}
}

func TestACourseTellsWhatIsOutsideOfTheUsual(t *testing.T) {
	var runs []Run
	for night := range 20 {
		one := run("test", night, "valid")
		one.P99 += time.Duration(night%3) * time.Millisecond
		if night == 19 {
			one.P99 *= 4
		}
		runs = append([]Run{one}, runs...)
	}
	one := (&Trends{Runs: runs}).tests()[0]
	one.measure()
	if recovery, rate, p99 := one.Courses[0], one.Courses[1], one.Courses[2]; recovery.Last != "–" || rate.Off || !p99.Off || p99.Usual != "40.0 ms to 42.0 ms" {
		t.Errorf("recovery %+v\nrate %+v\np99 %+v", recovery, rate, p99)
	}
}

func TestOfTwoRunsFirstWhatDiffers(t *testing.T) {
	a, b := run("a", 0, "valid"), run("b", 1, "valid")
	b.P99, a.Faults = 80*time.Millisecond, map[string]int{"kill": 2}
	pair := &Pair{Runs: [2]Run{a, b}, Plans: [2][]reports.Field{
		{{Key: "name", Value: "a"}, {Key: "rate", Value: "100"}, {Key: "seed", Value: "1"}},
		{{Key: "name", Value: "b"}, {Key: "rate", Value: "100"}, {Key: "seed", Value: "2"}, {Key: "load", Value: "steady"}},
	}}
	if got := fmt.Sprint(pair.Differing(), pair.Alike()); got != "[{seed [1 2]  false} {load [ steady]  false}] [{rate [100 100]  false}]" {
		t.Errorf("plans: %s", got)
	}
	if got := fmt.Sprint(pair.Measured(), pair.Faults()); got != "[{operations per second without faults [500/s 500/s] 1.00× false} {latency p99 [40.0 ms 80.0 ms] 2.00× true}] [{kill [2 0]  false}]" {
		t.Errorf("measures and faults: %s", got)
	}
}

const hostile = "</script></title><script>alert(1)</script><img src=x onerror=alert(2)>\"'&\x00\x1b[31m`|\u202e\r\n## x\xff../?#%2f"

// say puts a text wherever a value holds one.
func say(v reflect.Value, text string) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(text)
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() && v.Field(i).Type() != reflect.TypeFor[time.Time]() {
				say(v.Field(i), text)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			say(v.Index(i), text)
		}
	}
}

// hostilePages are all pages of runs that say the text wherever they can say something.
func hostilePages(text string) map[string]func(io.Writer) error {
	one := run("x", 0, "")
	one.Nemesis, one.By, one.Under = []string{""}, []string{""}, []checkers.FaultRate{{OK: 1, PerSec: 1}}
	say(reflect.ValueOf(&one).Elem(), text)
	one.Faults = map[string]int{text: 1}
	two := one
	two.Started, two.Verdict = one.Started.Add(time.Hour), "invalid"
	state := live.New()
	state.Event(&histories.Event{Process: histories.Observer, F: "status", Node: text, Status: &histories.Status{Up: true, Role: "leader", Term: 1, Leader: text}})
	state.Event(&histories.Event{Process: histories.Observer, F: "status", Node: "n2", Status: &histories.Status{Up: true, Role: text, Term: 1, Leader: text}})
	state.Event(&histories.Event{Process: histories.Observer, F: "exit", Node: text, Error: text})
	state.Event(&histories.Event{Process: histories.Nemesis, F: text, Fault: &histories.Fault{Name: text, Detail: text, Phase: histories.TookEffect}})
	state.Event(&histories.Event{Type: histories.Info, F: text, Node: text, Error: text})
	field := []reports.Field{{Key: text, Value: text}}
	directory := []Directory{{Path: text, Main: text}}
	return map[string]func(io.Writer) error{
		"list":     (&List{Runs: []Run{one, two}, Nights: directory, Comparisons: directory, Power: directory, Query: Query{Page: 1, Sort: "name"}}).Write,
		"searched": (&List{Runs: []Run{one, two}, Query: Query{Page: 1, Search: text, Name: text}}).Write,
		"run":      (&RunPage{Digest: two.Digest, Path: two.Path, Judge: text, Command: text, Files: []File{{Path: text}}, Same: []Run{two, one}, Main: text}).Write,
		"pair":     (&Pair{Runs: [2]Run{one, two}, Plans: [2][]reports.Field{field, {{Key: text, Value: "other"}}}, Scheduled: true}).Write,
		"trends":   (&Trends{Runs: []Run{two, one}}).Write,
		"progress": (&Progress{Run: one, State: state, Trouble: text}).Write,
		"ended":    (&Progress{Run: two, State: state}).Write,
		"lines":    (&Lines{Directory: text, File: text, Lines: []Line{{Number: 1, Text: text}}, Wanted: 1}).Write,
		"trouble":  (&Trouble{Title: text, What: text, Why: text}).Write,
	}
}

var tag = regexp.MustCompile(`<[a-zA-Z]+`)

func TestNothingThatARunSaysBecomesMarkupOrLeadsElsewhere(t *testing.T) {
	harmless := hostilePages("harmless")
	leads := regexp.MustCompile(`(?:href|src|action|data-from)="([^"]*)"`)
	for name, write := range hostilePages(hostile) {
		var got, want bytes.Buffer
		if err := write(&got); err != nil {
			t.Fatal(name, err)
		}
		if err := harmless[name](&want); err != nil {
			t.Fatal(name, err)
		}
		if got, want := tag.FindAllString(got.String(), -1), tag.FindAllString(want.String(), -1); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: hostile names change the page's elements", name)
		}
		if strings.ContainsAny(got.String(), "\u202e\x00") {
			t.Errorf("%s: the run turns the direction of the page's text, or ends it", name)
		}
		for _, link := range leads.FindAllStringSubmatch(got.String(), -1) {
			to, err := url.Parse(strings.ReplaceAll(link[1], "&amp;", "&"))
			if err != nil || to.Host != "" || to.Scheme != "" && link[1] != "data:," || strings.Contains(to.EscapedPath(), "/../") {
				t.Errorf("%s: leads to %q: %v", name, link[1], err)
			}
		}
		if regexp.MustCompile(`<style|style=| on[a-z]+="|<script>`).MatchString(got.String()) {
			t.Errorf("%s has style or script of its own, which the site's policy forbids", name)
		}
	}
}

// Where a system tells no terms, two nodes that lead at once may lead one after the other.
func TestLeadersWithoutTermsAreNoBrokenPromise(t *testing.T) {
	leads := histories.Status{Up: true, Role: "leader"}
	for term, want := range map[uint64]string{0: "n1, n2", 3: "⚠ 2 nodes at once, term 3"} {
		leads.Term = term
		p := &Progress{State: &live.State{Nodes: map[string]histories.Status{"n1": leads, "n2": leads}}}
		if got := p.Leader(); got != want {
			t.Errorf("term %d: %q, want %q", term, got, want)
		}
	}
}

func TestARunIsListedWithTheFaultsThatTookEffect(t *testing.T) {
	var r Run
	r.Nemesis = []string{"partition", "kill"}
	if got := fmt.Sprint(r.FaultNames()); got != "[partition kill]" {
		t.Errorf("a run without a verdict has %s, want the requested faults", got)
	}
	r.Verdict = "valid"
	r.Faults = map[string]int{"pause": 1}
	if got := fmt.Sprint(r.FaultNames()); got != "[pause]" {
		t.Errorf("a judged run has %s, want only the pause", got)
	}
}
