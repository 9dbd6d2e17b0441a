package agent

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

func TestTheAgentFindsAKeyWithoutALayer(t *testing.T) {
	s := newSession(t)
	s.hello(nil)
	request := Keys{Process: "db", Files: keyscan.DirectoryOf(t.TempDir())}
	must(s, request)
	write(t, filepath.Join(request.Files.Path, "wal"), []byte(keyscan.FirstKey.String()))
	report := must(s, request)
	if len(report.Changes) != 1 || !report.Changes[0].Keys.Has(keyscan.FirstKey) || report.SeesSyncs {
		t.Errorf("the report is %+v", report)
	}
	request.Skipped = 1
	if report := must(s, request); len(report.Changes) > 0 {
		t.Errorf("the changes are reported again: %+v", report)
	}
}

// hangingFiles are on a file system that answers only when the channel is closed.
type hangingFiles struct {
	keyscan.Files
	thawed chan struct{}
}

func (h hangingFiles) List() ([]keyscan.Info, error) {
	<-h.thawed
	return nil, nil
}

func TestAFileSystemThatHangsHoldsUpNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := hangingFiles{thawed: make(chan struct{})}
		p := keyPoller{requests: make(chan keyRequest)}
		go p.run(t.Context(), files)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := p.report(ctx, 0); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the error is %v, want the end of the deadline", err)
		}
		close(files.thawed)
		if _, err := p.report(t.Context(), 0); err != nil {
			t.Error(err)
		}
	})
}
