package reports

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/capsize-raft/capsize/internal/base/browser"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// serve serves a run's report as a CI server does that forbids what is in the page itself: style, scripts and frames.
// Without the file of the style it is like a mail client that removes the style.
func serve(t *testing.T, r *Run, styled bool) (address string) {
	t.Helper()
	page := written(t, WriteHTML, r)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		// The header of Jenkins, by default.
		w.Header().Set("Content-Security-Policy", "sandbox allow-same-origin; default-src 'none'; img-src 'self'; style-src 'self';")
		switch {
		case request.URL.Path == "/report.html":
			w.Header().Set("Content-Type", "text/html; charset=utf-8")
			_, _ = w.Write([]byte(page)) // the browser reports an error
		case request.URL.Path == "/"+rundir.StyleFile && styled:
			w.Header().Set("Content-Type", "text/css")
			_, _ = w.Write(PageStyle()) // likewise
		default:
			http.NotFound(w, request)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL + "/report.html"
}

func TestAServerThatForbidsStylesAndScriptsShowsTheReport(t *testing.T) {
	testenv.Slow(t)
	ctx := browser.Open(t, 1400, 900)
	for name, r := range map[string]*Run{"stale read": explained(t), "cycle": skewed("x"), "invariant": promiseBroken(t, "n2#2")} {
		for _, styled := range []bool{true, false} {
			shown := "Jenkins " + name
			if !styled {
				shown += " without style"
			}
			t.Run(shown, func(t *testing.T) { readable(t, ctx, serve(t, r, styled), shown, styled) })
		}
	}
}

func readable(t *testing.T, ctx context.Context, address, name string, styled bool) {
	if err := chromedp.Do(ctx, chromedp.Navigate(address)); err != nil {
		t.Fatal(err)
	}
	browser.Picture(t, ctx, name)
	if got := answerOf[bool](t, ctx, `getComputedStyle(document.querySelector(".badge")).backgroundColor !== "rgba(0, 0, 0, 0)"`); got != styled {
		t.Errorf("the page has a style: %v", got)
	}
	for what, script := range map[string]string{
		"controls that do nothing without a script": `[...document.querySelectorAll(".script")].filter(e => e.getBoundingClientRect().height > 0)`,
		"black shapes": `[...document.querySelectorAll("svg rect")].filter(e => getComputedStyle(e).fill === "rgb(0, 0, 0)" &&
			e.getBoundingClientRect().height > 3)`,
		"black surfaces between lines": `[...document.querySelectorAll("svg.diagram path")].filter(e => getComputedStyle(e).fill === "rgb(0, 0, 0)")`,
	} {
		if n := answerOf[int](t, ctx, script+".length"); n > 0 {
			t.Errorf("%d %s", n, what)
		}
	}
	for _, width := range []int64{390, 720, 900, 1400} {
		if err := chromedp.Do(ctx, chromedp.EmulateViewport(width, 900)); err != nil {
			t.Fatal(err)
		}
		// A diagram keeps its size and scrolls in its frame, so these are the right edge of the frame and the scale.
		forms := answerOf[[][2]float64](t, ctx, `[...document.querySelector(".drawn").children].map(s => [s.parentNode.getBoundingClientRect().right,
			s.getBoundingClientRect().width / s.getAttribute("width")]).filter(f => f[1] > 0)`)
		if len(forms) != 1 || styled && (forms[0][0] > float64(width) || forms[0][1] < 0.75) {
			t.Errorf("the proof in a window of %d pixels: %v", width, forms)
		}
	}
}
