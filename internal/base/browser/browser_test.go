package browser

import (
	"bytes"
	"image/png"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestAPageRunsItsScriptAndHasAScreenshot(t *testing.T) {
	testenv.Slow(t)
	ctx := Open(t, 640, 480)
	page := `data:text/html,<title>before</title><script>document.title = "after"</script>`
	if err := chromedp.Do(ctx, chromedp.Navigate(page)); err != nil {
		t.Fatal(err)
	}
	title, err := chromedp.Run(ctx, chromedp.Title())
	if err != nil {
		t.Fatal(err)
	}
	if title != "after" {
		t.Errorf("the title is %q: the page's script did not run", title)
	}
	picture, err := png.Decode(bytes.NewReader(Picture(t, ctx, "page")))
	if err != nil {
		t.Fatal(err)
	}
	if size := picture.Bounds().Size(); size.X != 640 || size.Y != 480 {
		t.Errorf("the picture has %v pixels", size)
	}
}
