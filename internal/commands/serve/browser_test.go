package serve

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/browser"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/site"
)

// shown serves a directory and returns the address of its pages.
func shown(t *testing.T, root string) string {
	t.Helper()
	server, err := New(root)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(ctx, listener) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Errorf("the server ended with %v", err)
		}
		_ = server.Close()
	})
	url, _ := URL(listener)
	return strings.TrimSuffix(url, "/")
}

// reader is a browser with what tests ask of a page.
type reader struct {
	*testing.T
	ctx context.Context
}

func (r reader) do(steps ...chromedp.Action[chromedp.Void]) {
	r.Helper()
	if err := chromedp.Do(r.ctx, steps...); err != nil {
		r.Fatal(err)
	}
}

// until waits until an expression is true in the page, whichever page that is by then.
func (r reader) until(expression string) {
	r.Helper()
	for began := time.Now(); time.Since(began) < 30*time.Second; time.Sleep(20 * time.Millisecond) {
		if yes, err := chromedp.Run(r.ctx, chromedp.Evaluate[bool]("!!("+expression+")")); err == nil && yes {
			return
		}
	}
	text, _ := chromedp.Run(r.ctx, chromedp.Evaluate[string]("document.body.innerText.slice(0, 600)"))
	r.Fatalf("never came true: %s; the page says\n%s", expression, text)
}

// look takes a picture at desktop and phone width, light and dark, and fails where a page is wider than
// its window.
func (r reader) look(name, url string) {
	r.Helper()
	for _, width := range []int64{1280, 390} {
		scheme := map[int64]string{1280: "light", 390: "dark"}[width]
		r.do(chromedp.EmulateViewport(width, 900), chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
			_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
			return err
		}), chromedp.Navigate(url))
		if wide, err := chromedp.Run(r.ctx, chromedp.Evaluate[int64]("document.documentElement.scrollWidth")); err != nil || wide > width {
			r.Errorf("%s is %d pixels wide in a window of %d: %v", name, wide, width, err)
		}
		if os.Getenv("CAPSIZE_PICTURES") != "" {
			browser.Picture(r, r.ctx, fmt.Sprintf("serve-%s-%d", name, width))
		}
	}
}

func TestAThousandRunsInABrowser(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	root := t.TempDir()
	sampleRuns(t, root, 1000)
	write(t, filepath.Join(root, "nightly", "20261217T010000Z", "index.html"), "<h1>A night</h1>")
	run := "etcd-register/20261217T010300Z"
	write(t, filepath.Join(root, run, "pictures", "rate.svg"), `<svg xmlns="http://www.w3.org/2000/svg" width="60" height="30"><rect width="60" height="30"/></svg>`)
	r := reader{t, browser.Open(t, 1280, 900)}
	url := shown(t, root)
	for name, path := range map[string]string{
		"list": "/", "trends": "/trends", "run": "/runs/" + run + "/", "file": "/runs/" + run + "/plan.yaml?line=20#L20", "pair": "/compare?run=" + run + "&run=etcd-register/20261216T010300Z",
	} {
		r.look(name, url+path)
	}

	r.do(chromedp.EmulateViewport(1280, 900), chromedp.Navigate(url+"/"), chromedp.SendKeys("input[type=search]", "nats acknowledged"))
	r.until(`document.querySelectorAll("tbody tr").length > 3 && [...document.querySelectorAll("tbody tr")].every((row) => row.innerText.includes("acknowledged"))`)
	r.until(`location.search === "?q=nats+acknowledged"`)
	r.do(chromedp.Evaluate[chromedp.Void](`for (const i of [0, 1]) document.querySelectorAll(".pick input")[i].click()`))
	r.until(`!document.querySelector(".compare").disabled && document.querySelectorAll(".pick input")[2].disabled`)
	r.do(chromedp.Click(".compare"))
	r.until(`document.querySelector("h1")?.innerText === "Two runs side by side"`)

	r.do(chromedp.Navigate(url + "/runs/" + run + "/"))
	r.until(`document.querySelector(".pictures img").naturalWidth > 0`)
	r.do(chromedp.Navigate(url + "/runs/" + run + "/plan.yaml#L30"))
	r.until(`document.getElementById("L30")?.matches(":target")`)
	r.do(chromedp.Navigate(url + "/runs/" + run + "/report.html"))
	r.until(`self.origin === "null"`) // the page of a run is a stranger to the site
}

func TestARunIsWatchedUntilItsVerdict(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	root := t.TempDir()
	digest := rundir.Digest{ID: "1", Name: "etcd-register", Started: time.Now().Add(-time.Minute), System: "etcd", Workload: "register"}
	path := writeRun(t, root, digest)
	dir := harness.Directory(filepath.Join(root, path))
	held, err := os.Open(string(dir)) // as the checker does that carries it out
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Flock(int(held.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	recorder, err := histories.Create(dir.History(), histories.Header{Run: "1", Started: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = recorder.Close() }()
	operate := func(n int) {
		for range n {
			recorder.Record(histories.Event{Process: 1, Type: histories.Invoke, F: "read", Key: "k1", Node: "n1"})
			recorder.Record(histories.Event{Process: 1, Type: histories.OK, F: "read", Key: "k1", Node: "n1"})
		}
	}
	operate(1234)
	recorder.Record(histories.Event{Process: histories.Observer, Type: histories.Info, F: "status", Node: "n3", Status: &histories.Status{Up: true, Term: 7, Role: "leader", Leader: "n3"}})
	recorder.Record(histories.Event{Process: histories.Nemesis, Type: histories.Info, F: "pause", Fault: &histories.Fault{ID: 1, Name: "pause", Detail: "<b>n2</b>", Phase: histories.TookEffect}})

	r := reader{t, browser.Open(t, 1280, 900)}
	url := shown(t, root)
	r.do(chromedp.Navigate(url + "/"))
	r.until(`document.querySelector("tr.on a").innerText === "watch"`)
	r.look("live", url+"/runs/"+path+"/")
	r.until(`["1,234", "n3, term 7", "pause <b>n2</b>"].every((text) => document.getElementById("live").innerText.includes(text))`)
	operate(1000)
	r.until(`document.getElementById("live").innerText.includes("2,234")`)

	digest.Verdict, digest.Headline = "invalid", "Element 7 was lost."
	writeRun(t, root, digest)
	if err := held.Close(); err != nil {
		t.Fatal(err)
	}
	r.until(`document.getElementById("live").innerText.includes("Element 7 was lost.")`)
	r.do(chromedp.Click("#live a.main"))
	r.until(`location.pathname.endsWith("/report.html")`)
}

func TestTheNumberOfWatchedRunsIsLimited(t *testing.T) {
	root := t.TempDir()
	server, err := New(root)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = server.Close() }()
	var first *watch
	for i := range maxWatched + 1 {
		run := site.Run{Name: "demo", Started: time.Unix(int64(i), 0), GoesOn: true}
		run.Path = writeRun(t, root, run.Digest)
		watch := server.watched.of(run, server.store.Directory(run.Path), nil)
		if i == 0 {
			first = watch
		}
		if (watch == nil) != (i == maxWatched) {
			t.Errorf("run %d is watched: %v", i, watch != nil)
		}
	}
	if again := server.watched.known("demo/19700101T000000Z"); again == nil || again != first {
		t.Error("the second who looks at a run has a reading of his own")
	}
}

func TestTheServerStopsDuringADownload(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	root := t.TempDir()
	path := writeRun(t, root, rundir.Digest{ID: "1", Name: "demo", Started: time.Now(), Verdict: "valid"})
	write(t, filepath.Join(root, path, "big.log"), strings.Repeat("0123456789abcdef", 4<<20))
	url := shown(t, root) // whose end is waited for
	reader, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = reader.Close() })
	if _, err := fmt.Fprintf(reader, "GET /runs/%s/big.log HTTP/1.1\r\nHost: localhost\r\n\r\n", path); err != nil {
		t.Fatal(err)
	}
	if _, err := reader.Read(make([]byte, 100)); err != nil {
		t.Fatal(err)
	}
}
