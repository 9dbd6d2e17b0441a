package pictures_test

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"image/png"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/reports"
)

// runOf is a run of so many operations, in which n2 was paused, and n3 was made leader of a term
// that n1 leads too. Of the names that it speaks of, each is followed by what.
func runOf(operations int, what string) *reports.Run {
	var events []histories.Event
	add := func(e histories.Event) {
		e.Index = len(events)
		events = append(events, e)
	}
	status := func(ms int, node string, s histories.Status) {
		add(histories.Event{Time: time.Duration(ms) * time.Millisecond, Process: histories.Observer, Type: histories.Info, F: "status", Node: node + what, Status: &s})
	}
	fault := func(ms int, phase histories.Phase) {
		add(histories.Event{Time: time.Duration(ms) * time.Millisecond, Process: histories.Nemesis, Type: histories.Info, F: "pause",
			Fault: &histories.Fault{ID: 1, Name: "pause", Target: "one" + what, Nodes: []string{"n2" + what}, Phase: phase}})
	}
	status(0, "n1", histories.Status{Up: true, Role: "leader", Term: 3, Leader: "n1"})
	status(0, "n2", histories.Status{Up: true, Role: "follower", Term: 3, Leader: "n1"})
	status(0, "n3", histories.Status{Up: true, Role: "follower", Term: 3, Leader: "n1"})
	for i := range operations {
		at := time.Duration(i) * 9 * time.Second / time.Duration(operations)
		switch i {
		case operations / 3:
			fault(int(at.Milliseconds()), histories.TookEffect)
			status(int(at.Milliseconds()), "n2", histories.Status{})
		case operations / 2:
			fault(int(at.Milliseconds()), histories.Healed)
			status(int(at.Milliseconds()), "n3", histories.Status{Up: true, Role: "leader", Term: 3, Leader: "n3"})
		}
		e := histories.Event{Time: at, Process: i, Type: histories.Invoke, F: "write", Key: "k1" + what, Value: histories.Int(int64(i)), Node: "n1"}
		add(e)
		e.Time, e.Type = at+time.Microsecond<<(i%17), []histories.Type{histories.OK, histories.OK, histories.Fail, histories.OK, histories.Info}[i%5]
		add(e)
	}
	slices.SortStableFunc(events, func(a, b histories.Event) int { return int(a.Time - b.Time) })
	for i := range events {
		events[i].Index = i
	}
	proof := histories.Operations(events)[operations/2 : operations/2+2]
	return &reports.Run{
		Name: "register" + what, System: "raftnode" + what, Seed: 5, Verdict: "invalid", Title: "Stale read on n1" + what,
		Nodes: []string{"n1" + what, "n2" + what, "n3" + what}, History: events, Faults: histories.FaultEffects{"pause": {Process: histories.ProcessPaused}},
		Results: []checkers.Result{{Checker: "linearizability", Verdict: checkers.Invalid, Evidence: &checkers.LinearizabilityEvidence{
			Violations: []checkers.Violation{{Key: "k1", At: proof[1].Call, Core: proof}},
		}}},
	}
}

func drawn(t *testing.T, r *reports.Run) map[string][]byte {
	t.Helper()
	files, err := reports.Pictures(r)
	if err != nil {
		t.Fatal(err)
	}
	byName := make(map[string][]byte)
	for _, f := range files {
		byName[f.Name] = f.Data
	}
	return byName
}

// words reads the texts of a vector picture, and fails where it is not well formed or has any
// element that pictures have no need of.
func words(t *testing.T, svg []byte) string {
	t.Helper()
	var all strings.Builder
	for decoder := xml.NewDecoder(bytes.NewReader(svg)); ; {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			return all.String()
		}
		if err != nil {
			t.Fatal(err)
		}
		switch token := token.(type) {
		case xml.StartElement:
			if !slices.Contains([]string{"svg", "g", "path", "text"}, token.Name.Local) {
				t.Errorf("the picture has an element %s", token.Name.Local)
			}
		case xml.CharData:
			all.Write(token)
		}
	}
}

// To look at the pictures: CAPSIZE_PICTURES=DIR go test ./internal/reports/pictures
func TestEveryPictureTellsOfWhichRunItIsAndWhatItsSignsMean(t *testing.T) {
	files := drawn(t, runOf(300, ""))
	for name, wants := range map[string][]string{
		"latency":   {"Latency of each operation", "indeterminate", "part of the proof", "10 ms"},
		"quantiles": {"Latency of ok operations in each 100 ms", "p50", "p90", "p99", "max"},
		"rate":      {"per second", "ok", "fail", "indeterminate", "/s"},
		"timeline":  {"n1", "n2", "n3", "term 3", "paused", "one of two leaders of a term"},
	} {
		text := words(t, files[name+".svg"])
		for _, want := range append(wants, "INVALID: raftnode, seed 5", "Stale read on n1", "pause n2", "active fault", "violation") {
			if !strings.Contains(text, want) {
				t.Errorf("%s.svg lacks %q", name, want)
			}
		}
		picture, err := png.Decode(bytes.NewReader(files[name+".png"]))
		if err != nil {
			t.Fatal(err)
		}
		if width := picture.Bounds().Dx(); width != 800 {
			t.Errorf("%s.png is %d pixels wide", name, width)
		}
	}
	for name, again := range drawn(t, runOf(300, "")) {
		if !bytes.Equal(files[name], again) {
			t.Errorf("%s is another one when drawn again", name)
		}
	}
	if dir := os.Getenv("CAPSIZE_PICTURES"); dir != "" {
		for name, data := range files {
			if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestWhatARunSaysIsTextInAPictureAndNothingElse(t *testing.T) {
	const hostile = "</text><script>alert(1)</script>\" onload=\"x\x00\x1b[2J\ufffe\u202e&amp;\n字"
	if text := words(t, drawn(t, runOf(100, hostile))["timeline.svg"]); !strings.Contains(text, "<script>alert(1)") || strings.ContainsAny(text, "\x1b\u202e") {
		t.Errorf("the picture does not show a hostile name as it is:\n%s", text)
	}
}

func TestPicturesStaySmallHoweverLongTheRun(t *testing.T) {
	testenv.Slow(t)
	r := runOf(20_000, "")
	for i := range r.History { // spread over the whole picture, the worst case
		if e := &r.History[i]; e.Type != histories.Invoke && e.F == "write" {
			e.Time += time.Duration(i*7919%100_000) * 10 * time.Microsecond
		}
	}
	if svg := drawn(t, r)["latency.svg"]; len(svg) > 400<<10 {
		t.Errorf("the picture has %d bytes", len(svg))
	}
}

func TestARunWithoutAHistoryHasNoPictures(t *testing.T) {
	if files := drawn(t, &reports.Run{Verdict: "harness failed"}); len(files) > 0 {
		t.Errorf("it has %d", len(files))
	}
	r := runOf(1, "")
	r.History = r.History[:1] // a node was asked, and no client began
	files := drawn(t, r)
	for name, want := range map[string]string{"latency": "Latency of each operation", "quantiles": "Latency of ok operations", "rate": "per second"} {
		if !strings.Contains(words(t, files[name+".svg"]), want) {
			t.Errorf("the %s of a run without operations is not drawn", name)
		}
	}
}

func BenchmarkDraw(b *testing.B) {
	for _, operations := range []int{10_000, 1_000_000} {
		r := runOf(operations, "")
		b.Run(fmt.Sprint(operations), func(b *testing.B) {
			for b.Loop() {
				if _, err := reports.Pictures(r); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
