package cli

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
)

func TestServePrintsItsAddressAndStops(t *testing.T) {
	t.Setenv("CAPSIZE_RUNS", t.TempDir())
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	out, told := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		root := newRoot(new(harness.Status))
		root.SetOut(told)
		root.SetArgs([]string{"serve"})
		ended <- root.ExecuteContext(ctx)
	}()
	line := make([]byte, 500)
	n, err := out.Read(line)
	if err != nil {
		t.Fatal(err)
	}
	_, url, _ := strings.Cut(strings.TrimSpace(string(line[:n])), " at ")
	answer, err := http.Get(url) // it is on this machine
	if err != nil {
		t.Fatal(err)
	}
	page, err := io.ReadAll(answer.Body)
	if err != nil || !strings.Contains(string(page), "No runs.") {
		t.Errorf("%v: %s", err, page)
	}
	if err := answer.Body.Close(); err != nil {
		t.Error(err)
	}
	stop()
	if err := <-ended; err != nil {
		t.Errorf("it ended with %v", err)
	}
}

func TestOnlyALongCommandNamesTheLiveView(t *testing.T) {
	for length, want := range map[time.Duration]string{time.Minute: "", time.Hour: " serve --runs 'my runs'\n"} {
		var out strings.Builder
		cmd := newServe()
		cmd.SetErr(&out)
		mentionServe(cmd, "my runs", length)
		if got := out.String(); !strings.HasSuffix(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q at its end", length, got, want)
		}
	}
}
