package reports

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/browser"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// show opens a run's report from the disk, as people do, in a window of that size.
func show(t *testing.T, ctx context.Context, r *Run, width, height int64) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "report.html")
	if err := os.WriteFile(path, []byte(written(t, WriteHTML, r)), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(width, height), chromedp.Navigate("file://"+path)); err != nil {
		t.Fatal(err)
	}
}

func answerOf[T any](t *testing.T, ctx context.Context, script string) T {
	t.Helper()
	answer, err := chromedp.Run(ctx, chromedp.Evaluate[T](script))
	if err != nil {
		t.Fatalf("%s: %v", script, err)
	}
	return answer
}

// explained is the fixture's invalid run with everything that a report can show of one.
func explained(t *testing.T) *Run {
	r := withFiles(t, invalidRun(900), map[string]string{"n1": logged(13330*time.Millisecond, "raft: serves a read"), "n3": logged(13300*time.Millisecond, "raft: cannot reach n1")}, nil)
	v := &checkers.Find[*checkers.LinearizabilityEvidence](r.Results[0]).Violations[0]
	v.Order = []checkers.Precedence{
		{From: 1, To: 2, Kind: checkers.WriteRead, Why: "the read of 100052 found what the compare-and-swap wrote"},
		{From: 2, To: 3, Kind: checkers.ByRealTime, Why: "the read of 100052 had ended before the read of 100045 began"},
		{From: 3, To: 1, Kind: checkers.ReadWrite, Why: "the read of 100045 must come before the compare-and-swap, which replaced what it found", Contradicts: true},
	}
	v.Situation = &checkers.Situation{Faults: []string{"pause n4 (from 11.029 s to 14.425 s)", "partition n1 n5 | n2 n3 n4 (from 12.829 s on)"}, Leaders: []string{"n1 in term 3", "n3 in term 4 from 13.300 s"}}
	return r
}

// One browser shows them all: to start one takes longer than to look.
func TestTheReportAsAPersonSeesIt(t *testing.T) {
	testenv.Slow(t)
	ctx := browser.Open(t, 1280, 800)
	t.Run("the first screen says what broke and how to do it again", func(t *testing.T) {
		firstScreen(t, ctx, "desktop", ".drawn", 1400, 900)
		firstScreen(t, ctx, "phone", "#copy", 390, 844)
	})
	t.Run("the command is copied by keyboard", func(t *testing.T) { copied(t, ctx) })
	t.Run("without scripts the time axis is a picture", func(t *testing.T) { withoutScripts(t, ctx) })
	t.Run("the labels of the time axis have a plain background", func(t *testing.T) { plainLabels(t, ctx) })
	for name, r := range map[string]*Run{"a stale read": explained(t), "a cycle": skewed("x"), "a broken promise": promiseBroken(t, "n2#2")} {
		t.Run("the proof of "+name+" is whole, in pictures and in words", func(t *testing.T) {
			show(t, ctx, r, 1280, 800)
			browser.Picture(t, ctx, "proof of "+name)
			whole(t, ctx)
		})
	}
}

func firstScreen(t *testing.T, ctx context.Context, name, last string, width, height int64) {
	show(t, ctx, explained(t), width, height)
	browser.Picture(t, ctx, "report-"+name)
	if bottom := answerOf[float64](t, ctx, `document.querySelector("`+last+`").getBoundingClientRect().bottom`); bottom > float64(height) {
		t.Errorf("%s: %s ends at %.0f of %d pixels", name, last, bottom, height)
	}
	if wide := answerOf[int64](t, ctx, `document.documentElement.scrollWidth`); wide > width {
		t.Errorf("%s: the page is %d pixels wide", name, wide)
	}
}

// labelBackgrounds draws the time axis again, and notes for each label how many colours are behind its letters.
const labelBackgrounds = `(() => {
	const colours = {}, fillText = CanvasRenderingContext2D.prototype.fillText;
	CanvasRenderingContext2D.prototype.fillText = function (text, x, y) {
		const scale = this.getTransform().a, width = this.measureText(text).width;
		const pixels = this.getImageData(x * scale, (y - 8) * scale, Math.max(1, width * scale), 8 * scale).data;
		colours[text] = Math.max(colours[text] || 0, new Set(new Uint32Array(pixels.buffer)).size);
		fillText.call(this, text, x, y);
	};
	window.colours = colours;
	document.querySelector("[data-does=closer]").click();
	return true;
})()`

func plainLabels(t *testing.T, ctx context.Context) {
	show(t, ctx, validRun(100), 1400, 900)
	if err := chromedp.Do(ctx, chromedp.WaitReady(chromedp.CSS("#timeline[data-ready]"))); err != nil {
		t.Fatal(err)
	}
	answerOf[bool](t, ctx, labelBackgrounds)
	if _, err := chromedp.Run(ctx, chromedp.Poll[bool](`Object.keys(colours).length > 0`)); err != nil {
		t.Fatal(err)
	}
	colours := answerOf[map[string]int](t, ctx, `colours`)
	for _, start := range []string{"paused: pause", "down: kill", "3: pause n4", "4: partition"} {
		drawn := false
		for label, n := range colours {
			if !strings.HasPrefix(label, start) {
				continue
			}
			drawn = true
			if n != 1 {
				t.Errorf("%d colours are behind the label %q", n, label)
			}
		}
		if !drawn {
			t.Errorf("no label begins with %q: %v", start, colours)
		}
	}
}

// seen are the widths of the picture of the time axis and of its interactive form.
const seen = `[".still svg", ".axis"].map((part) => Math.round(document.querySelector(part).getBoundingClientRect().width))`

func withoutScripts(t *testing.T, ctx context.Context) {
	disable := func(disabled bool) {
		if _, err := chromedp.Call(ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: disabled}); err != nil {
			t.Fatal(err)
		}
	}
	disable(true)
	defer disable(false)
	show(t, ctx, explained(t), 1280, 800)
	browser.Picture(t, ctx, "report-without-scripts")
	if widths := answerOf[[]int](t, ctx, seen); widths[0] < 800 || widths[1] != 0 {
		t.Errorf("the picture is %d pixels wide, the interactive form %d", widths[0], widths[1])
	}
}

func copied(t *testing.T, ctx context.Context) {
	r := explained(t)
	show(t, ctx, r, 1280, 800)
	if err := chromedp.Do(ctx, chromedp.KeyEvent("\t\t")); err != nil {
		t.Fatal(err)
	}
	if first := answerOf[string](t, ctx, `document.activeElement.id`); first != "copy" {
		t.Errorf("after the link to the time axis the keyboard reaches %q", first)
	}
	if err := chromedp.Do(ctx, chromedp.KeyEvent("\r")); err != nil {
		t.Fatal(err)
	}
	if _, err := chromedp.Run(ctx, chromedp.Poll[bool](`document.getElementById("copy").textContent !== "Copy"`)); err != nil {
		t.Errorf("the button does not say that it was pressed: %v", err)
	}
	if chosen := answerOf[string](t, ctx, `getSelection().toString()`); chosen != r.Command {
		t.Errorf("chosen is %q", chosen)
	}
}

// whole looks for pictures that say nothing to who cannot see them, or reach beyond their frame, and for
// links that lead nowhere.
func whole(t *testing.T, ctx context.Context) {
	for what, script := range map[string]string{
		"pictures without a name": `[...document.querySelectorAll("svg[role=img]")].filter(s => !(s.getAttribute("aria-label") || s.getAttribute("aria-labelledby")))`,
		"pictures without words":  `[...document.querySelectorAll("svg[role=img]")].filter(s => !s.closest("section").querySelector("table, ol"))`,
		"links to nowhere":        `[...document.querySelectorAll("nav a")].filter(a => !document.querySelector(a.hash))`,
		"pictures that are cut off": `[...document.querySelectorAll("svg.diagram")].filter(s => {
			const b = s.getBBox();
			return b.x < -1 || b.y < -1 || b.x + b.width > s.width.baseVal.value + 1 || b.y + b.height > s.height.baseVal.value + 1;
		})`,
	} {
		if n := answerOf[int](t, ctx, script+".length"); n > 0 {
			t.Errorf("%d %s", n, what)
		}
	}
	const phone = 390
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(phone, 844)); err != nil {
		t.Fatal(err)
	}
	if wide := answerOf[int](t, ctx, `document.documentElement.scrollWidth`); wide > phone {
		t.Errorf("on a phone the page is %d pixels wide", wide)
	}
	if narrow := answerOf[int](t, ctx, `[...document.querySelectorAll(".findings .lines")].filter(e => e.clientWidth < 300).length`); narrow > 0 {
		t.Errorf("on a phone %d findings have no room", narrow)
	}
	if _, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Media: "print"}); err != nil {
		t.Fatal(err)
	}
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(1280, 800)); err != nil {
		t.Fatal(err)
	}
	if blown := answerOf[int](t, ctx, `[...document.querySelectorAll("svg.diagram")].filter(s => s.getBoundingClientRect().width > +s.getAttribute("width") + 1).length`); blown > 0 {
		t.Errorf("on paper %d pictures are larger than they were drawn", blown)
	}
	if widths := answerOf[[]int](t, ctx, seen); widths[0] < 600 || widths[1] != 0 {
		t.Errorf("on paper the picture of the time axis is %d pixels wide, the interactive form %d", widths[0], widths[1])
	}
	if _, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{}); err != nil {
		t.Fatal(err)
	}
}
