package reports

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/browser"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// viewer is a browser that shows a report.
type viewer struct {
	*testing.T
	ctx context.Context
}

// open shows a run and waits until its time axis can be used.
func (v *viewer) open(r *Run) { v.Helper(); v.show(written(v, WriteHTML, r)) }

func (v *viewer) show(page string) {
	v.Helper()
	path := filepath.Join(v.TempDir(), "report.html")
	if err := os.WriteFile(path, []byte(page), 0o600); err != nil {
		v.Fatal(err)
	}
	v.do(chromedp.Navigate("file://"+path), chromedp.WaitReady(chromedp.CSS("#timeline[data-ready]")))
}

func (v *viewer) do(steps ...chromedp.Action[chromedp.Void]) {
	v.Helper()
	if err := chromedp.Do(v.ctx, steps...); err != nil {
		v.Fatal(err)
	}
}

func (v *viewer) text(selector string) string {
	v.Helper()
	text, err := chromedp.Run(v.ctx, chromedp.Evaluate[string]("document.querySelector(`"+selector+"`).textContent"))
	if err != nil {
		v.Fatal(err)
	}
	return text
}

// becomes waits until an element's text matches, and returns it.
func (v *viewer) becomes(selector, pattern string) string {
	v.Helper()
	text := ""
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		if text = v.text(selector); regexp.MustCompile(pattern).MatchString(text) {
			return text
		}
	}
	v.Fatalf("%s says %q, want %s", selector, text, pattern)
	return ""
}

// place returns the middle of the picture of latencies, in the window.
func (v *viewer) place() (x, y float64) {
	v.Helper()
	at, err := chromedp.Run(v.ctx, chromedp.Evaluate[[]float64](`(() => {
		const axis = document.querySelector(".axis");
		axis.scrollIntoView({ block: "center" });
		const box = axis.getBoundingClientRect();
		return [box.left + box.width / 2, box.top + 200];
	})()`))
	if err != nil {
		v.Fatal(err)
	}
	return at[0], at[1]
}

func (v *viewer) key(keys string) { v.Helper(); v.do(chromedp.KeyEvent(keys)) }

// TestTheTimeAxisInABrowser uses one browser, since starting one takes longer than all else.
func TestTheTimeAxisInABrowser(t *testing.T) {
	testenv.Slow(t)
	ctx := browser.Open(t, 1280, 900)
	for _, test := range []struct {
		name string
		do   func(*viewer)
	}{
		{"moves by keyboard and mouse", (*viewer).moves},
		{"zooms around the violation, and has an address for it", (*viewer).keepsTheViolation},
		{"lists the logs of the visible time", (*viewer).listsLogs},
		{"is a few tab stops away", (*viewer).isNear},
		{"lists the operations that are asked for", (*viewer).lists},
		{"shows two leaders of a term", (*viewer).showsTwoLeaders},
		{"says what is counted only", (*viewer).saysWhatIsCounted},
		{"makes no markup of what a run says", (*viewer).isSafe},
	} {
		t.Run(test.name, func(t *testing.T) { test.do(&viewer{t, ctx}) })
	}
}

// wheel turns the mouse's wheel; up is below 0.
func wheel(x, y, by float64) chromedp.Action[chromedp.Void] {
	return chromedp.MouseEvent(input.DispatchMouseEventTypeMouseWheel, x, y, func(p *input.DispatchMouseEventParams) {
		p.DeltaX, p.DeltaY = 0.01, by // the protocol wants both, and 0 would be left out
	})
}

func (v *viewer) moves() {
	v.open(invalidRun(4000))
	const shown, found = ".shown", ".found"
	whole := v.becomes(shown, `^0\.3\d s to 30\.\d+ s: [\d,]+ operations, each drawn`)
	v.do(chromedp.Focus(chromedp.CSS(".axis")))
	v.key("+")
	v.becomes(shown, `^7\.\d+ s to 22\.`)
	v.key(kb.ArrowRight)
	v.becomes(shown, `^11\.\d+ s to 26\.\d+ s`)
	v.key("-")
	v.becomes(shown, `^0\.\d+ s to 30\.\d+ s`)
	v.key("v") // to the violation
	v.becomes(shown, `^1[12]\.\d+ s to 13\.\d+ s`)
	v.becomes(found, `^Visible: 1[12]\.`)
	v.key(kb.Enter)
	v.key(kb.Home)
	if again := v.becomes(shown, `^0\.3\d s`); again != whole {
		v.Errorf("the whole run is told as %q, and before as %q", again, whole)
	}

	x, y := v.place()
	v.do(chromedp.DragAndDropXY(x-100, y, x+100, y, 4))
	v.becomes(found, `^Selected: 11\.\d+ s to 17\.`)
	v.key(kb.Enter)
	v.becomes(shown, `^11\.\d+ s to 17\.`)
	v.becomes(found, `^Visible: 11\.\d+ s to 17\.`)
	v.key(kb.Escape)
	v.becomes(shown, `^0\.3\d s`)
	v.do(chromedp.MouseEvent(chromedp.MouseMoved, x, y), wheel(x, y, -200))
	v.becomes(shown, `^[1-9]\.\d+ s to 2\d\.\d+ s`)
	browser.Picture(v, v.ctx, "report")
}

func (v *viewer) lists() {
	r := invalidRun(4000)
	v.open(r)
	v.do(chromedp.SetValue(chromedp.CSS("[name=key]"), "k17"), chromedp.SetValue(chromedp.CSS("[name=outcome]"), "3"), changed)
	v.becomes(".found", `1 to 4 of 4 matching operations\.$`)
	rows := v.text(".operations tbody")
	wants(v, rows, "write 100045", "cas 100045 → 100052", "read → 100052", "read → 100045", "indeterminate", "part of the proof")
	v.do(chromedp.SetValue(chromedp.CSS("[name=process]"), "9002"), changed)
	v.becomes(".found", `1 to 1 of 1 matching operation`)
	v.do(chromedp.Click(chromedp.CSS(".operations td button")))
	v.becomes(".shown", `^12\.2\d+ s to 12\.3\d+ s`)
}

// changed tells the form that a person changed it.
var changed = chromedp.Evaluate[chromedp.Void](`document.querySelector(".filters").dispatchEvent(new Event("input"))`)

func (v *viewer) showsTwoLeaders() {
	r := validRun(900)
	r.History = append(r.History, histories.Event{Index: len(r.History), Time: fixtureSpan, Process: histories.Observer, Type: histories.Info, F: "status", Node: "n2", Status: &histories.Status{Up: true, Term: 7, Role: "leader", Leader: "n2"}},
		histories.Event{Index: len(r.History) + 1, Time: fixtureSpan + time.Second, Process: histories.Observer, Type: histories.Info, F: "state", Node: "n2"})
	page := written(v, WriteHTML, r)
	wants(v, page, "2 leaders in term 7: n5 and n2", "leader of term 7, like n2", ">one of two leaders of a term</text>")
	lacks(v, written(v, WriteHTML, validRun(900)), ">one of two leaders of a term</text>", "leaders in term")
	v.open(r)
	x, y := v.place()
	below, err := chromedp.Run(v.ctx, chromedp.Evaluate[float64](`document.querySelector(".axis").getBoundingClientRect().bottom - 47`))
	if err != nil {
		v.Fatal(err)
	}
	v.do(chromedp.MouseEvent(chromedp.MouseMoved, x, y), chromedp.MouseEvent(chromedp.MouseMoved, x+490, below)) // the last lane
	v.becomes(".tip", `n5: leader of term 7, like n2`)
	browser.Picture(v, v.ctx, "two-leaders")
}

func (v *viewer) isSafe() {
	v.do(chromedp.EmulateViewport(390, 800))
	v.open(hostileRun(hostile))
	x, y := v.place()
	v.do(chromedp.MouseEvent(chromedp.MouseMoved, x, y))
	counts, err := chromedp.Run(v.ctx, chromedp.Evaluate[[]int](`["img", "script", "title"].map((tag) => document.querySelectorAll(tag + ":not(svg *)").length)`))
	if err != nil {
		v.Fatal(err)
	}
	if counts[0] != 0 || counts[1] != 2 || counts[2] != 1 {
		v.Errorf("the page has %v images, scripts and titles, want 0, its own 2, and 1", counts)
	}
	wants(v, v.text(".operations tbody"), "<img src=x onerror=alert(2)>")
	lacks(v, v.text(".operations tbody"), "\u202e", "\x1b")
	browser.Picture(v, v.ctx, "hostile-phone")
}

func (v *viewer) saysWhatIsCounted() {
	v.show(longPage())
	v.becomes(".shown", `: 4\d,\d+ operations, [12]\d,\d+ drawn individually\. The others`)
	v.becomes(".found", `About \d+,\d+ more are not in this page`)
	v.do(chromedp.Click(chromedp.CSS("[data-does=violation]")))
	v.becomes(".shown", `each drawn individually`)
}

func TestErrorsInLogsStandWhereTheirLinesSay(t *testing.T) {
	r := validRun(900)
	r.Results = append(r.Results, checkers.Result{Checker: "logs", Verdict: checkers.Invalid, Evidence: &checkers.LogsEvidence{Found: []checkers.LogLine{
		{Node: "n2", Number: 7, Kind: "panic", Text: "2026/11/23 07:35:49.5 panic: no entry"}, {Node: "n3", Number: 9, Kind: "data race", Text: "WARNING: DATA RACE"},
	}}})
	page := written(t, WriteHTML, r)
	wants(t, page, "panic in the log, line 7", "12.500 s", "1 error in the nodes' logs not shown")
	if !strings.Contains(page, ">error in the node&#39;s log</text>") {
		t.Error("the legend does not explain the sign")
	}
}

func (v *viewer) keepsTheViolation() {
	v.open(explained(v.T))
	v.do(chromedp.Focus(chromedp.CSS("[data-does=violation]")))
	v.key("\r++++++")
	const around = `^13\.3[012]\d+ s to 13\.3[34]`
	v.becomes(".shown", around)
	v.becomes(".address", `18:35:05\.3\d\d to .* from=17975325053\d\d&`)
	address := answerOf[string](v.T, v.ctx, "location.href")
	v.do(chromedp.Navigate("about:blank"), chromedp.Navigate(address))
	v.becomes(".shown", around)
}

func (v *viewer) listsLogs() {
	v.open(withFiles(v.T, invalidRun(300), map[string]string{
		"n1": logged(time.Second, "early") + logged(20*time.Second, "<b>late"), "n2": logged(10*time.Second, "between"),
	}, nil))
	v.becomes(".logs tbody", `early.*n2:1between.*18:35:12.000 UTCn1:2<b>late$`)
	answerOf[string](v.T, v.ctx, `location.hash = "t=5,25"`)
	v.becomes(".logs tbody", `^10.000 s.*late$`)
	answerOf[string](v.T, v.ctx, `location.hash = "t=5,25&s=9,11"`)
	v.becomes(".logged", `^9.000 s to 11.000 s: 1 line\.$`)
}

func (v *viewer) isNear() {
	for first, most := range map[string]int{"\t": 18, "\t\r": 3} { // without the first link of the page, and with it
		v.open(explained(v.T))
		v.key(first)
		for stops := 0; !answerOf[bool](v.T, v.ctx, `document.activeElement.matches(".axis")`); stops++ {
			if stops == most {
				v.Fatalf("after %q the axis is more than %d tab stops away", first, most)
			}
			v.key("\t")
		}
	}
}
