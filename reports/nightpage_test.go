package reports

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/capsize-raft/capsize/internal/base/browser"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// TestTheFirstScreenOfANight opens the page from the disk as a person does, on a desk and on a phone.
func TestTheFirstScreenOfANight(t *testing.T) {
	testenv.Slow(t)
	page, _, _, _ := drawn(t, aNight())
	path := filepath.Join(t.TempDir(), "index.html")
	if err := os.WriteFile(path, []byte(page), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, size := range map[string][2]int{"night-desk": {1280, 800}, "night-phone": {390, 800}} {
		ctx := browser.Open(t, size[0], size[1])
		if err := chromedp.Do(ctx, chromedp.Navigate("file://"+path)); err != nil {
			t.Fatal(err)
		}
		wide, err := chromedp.Run(ctx, chromedp.Evaluate[int](`document.documentElement.scrollWidth`))
		if err != nil || wide > size[0] {
			t.Errorf("%s: the page is %d pixels wide, %v", name, wide, err)
		}
		bottom, err := chromedp.Run(ctx, chromedp.Evaluate[float64](`document.querySelector(".failures li").getBoundingClientRect().bottom`))
		if err != nil || bottom > float64(size[1]) {
			t.Errorf("%s: the first failure ends %v pixels from the top, %v", name, bottom, err)
		}
		browser.Picture(t, ctx, name)
	}
}
