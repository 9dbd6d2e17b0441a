package reports

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/nodes/calls"
)

func TestEachFormatShowsTheCodeOfAFailureAsText(t *testing.T) {
	frame := calls.Frame{Function: "main.put", File: "moments.go", Line: 7, Source: `if a <b> "c" {`}
	run := &Run{
		Name: "test", Dir: "runs/test/1", Verdict: "invalid", Title: "Lost write", Headline: "a write is lost",
		Results: []checkers.Result{{Checker: "own", Verdict: checkers.Invalid, Summary: "a write is lost"}},
		Moments: []calls.Moment{
			{Kind: calls.UnsyncedWrite, Node: "n2", At: time.Second, File: "log", Frames: []calls.Frame{frame}},
		},
	}
	for _, c := range []struct{ text, source string }{
		{written(t, WriteSummary, run), frame.Source},
		{written(t, WriteHTML, run), "if a &lt;b&gt; &#34;c&#34; {"},
	} {
		for _, want := range []string{"n2 made a write to log that it never synced", "main.put (moments.go:7)", c.source} {
			if !strings.Contains(c.text, want) {
				t.Errorf("%q is missing from:\n%s", want, c.text)
			}
		}
	}
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for workspace, isInside := range map[string]bool{dir + "/..": true, t.TempDir(): false} {
		t.Setenv("GITHUB_WORKSPACE", workspace)
		text := written(t, WriteAnnotations, run)
		if strings.Contains(text, ",file=reports/moments.go,line=7::") != isInside || strings.Contains(text, "file=..") {
			t.Errorf("the annotations in %s are %s", workspace, text)
		}
	}
}
