// Package browser gives tests a headless Chromium, to test web pages in a real browser.
package browser

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// limit bounds the use of the browser in one test.
const limit = 5 * time.Minute

// Open starts a browser with a viewport of that many pixels, and returns the context for chromedp's actions.
// The browser is closed at the end of the test. If no Chromium is installed, the test is skipped, or fails if
// CAPSIZE_REQUIRE_DOCKER is set.
func Open(t testing.TB, width, height int) context.Context {
	t.Helper()
	testenv.Slow(t)
	program, err := Find()
	if err != nil {
		if os.Getenv("CAPSIZE_REQUIRE_DOCKER") != "" {
			t.Fatal(err)
		}
		t.Skip(err)
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(program), chromedp.NoSandbox) // root has no sandbox, and the pages are trusted
	ctx, stop := context.WithTimeout(context.Background(), limit)
	t.Cleanup(stop)
	ctx, stop = chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(stop)
	ctx, stop = chromedp.NewContext(ctx)
	t.Cleanup(stop)
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(int64(width), int64(height))); err != nil {
		t.Fatalf("start %s: %v", program, err)
	}
	return ctx
}

// Find returns the path of an installed Chromium.
func Find() (string, error) {
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome", "chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", errors.New("no Chromium is installed: apt-get install chromium")
}

// Picture returns a screenshot of the whole page. If CAPSIZE_PICTURES names a directory, it also saves the
// screenshot there.
func Picture(t testing.TB, ctx context.Context, name string) []byte {
	t.Helper()
	png, err := chromedp.Run(ctx, chromedp.FullScreenshot(100))
	for retry := 0; err != nil && retry < 20; retry++ { // Chromium refuses while it attaches a page that has just loaded
		time.Sleep(100 * time.Millisecond)
		png, err = chromedp.Run(ctx, chromedp.FullScreenshot(100))
	}
	if err != nil {
		t.Fatalf("take a picture of %s: %v", name, err)
	}
	if dir := os.Getenv("CAPSIZE_PICTURES"); dir != "" {
		if err := os.WriteFile(filepath.Join(dir, name+".png"), png, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return png
}
