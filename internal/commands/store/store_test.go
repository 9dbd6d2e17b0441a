package store

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
)

// A run directory as the harness leaves it, without what a list does not read.
func write(t *testing.T, root, path, digest string) {
	t.Helper()
	dir := filepath.Join(root, filepath.FromSlash(path))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(harness.Directory(dir).Digest(), []byte(digest), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestRunsAreListedTheNewestFirst(t *testing.T) {
	root := t.TempDir()
	write(t, root, "etcd-register/1", `{"id": "a", "started": "2026-01-01T00:00:00Z", "verdict": "valid"}`)
	write(t, root, "etcd-register/2", `{"id": "b", "started": "2026-01-03T00:00:00Z"}`)
	write(t, root, "raftnode-queue/1", `{"id": "c", "started": "2026-01-02T00:00:00Z", "verdict": "invalid"}`)
	write(t, root, "raftnode-queue/broken", `{"id": `)
	if err := os.MkdirAll(filepath.Join(root, "comparison", "1"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("etcd-register/2", filepath.Join(root, "latest")); err != nil {
		t.Fatal(err)
	}
	s, err := Open(root)
	if err != nil {
		t.Fatal(err)
	}
	list := func() (ids string) {
		t.Helper()
		runs, err := s.Runs()
		if err != nil {
			t.Fatal(err)
		}
		for _, run := range runs {
			ids += run.ID + " " + run.Path + " " + run.Verdict + "\n"
			if run.InProgress {
				t.Errorf("%s is not locked, but in progress", run.ID)
			}
		}
		return ids
	}
	if got, want := list(), "b etcd-register/2 \nc raftnode-queue/1 invalid\na etcd-register/1 valid\n"; got != want {
		t.Errorf("got\n%s want\n%s", got, want)
	}

	write(t, root, "etcd-register/2", `{"id": "b", "started": "2026-01-03T00:00:00Z", "verdict": "unknown"}`)
	later := time.Now().Add(time.Second)
	if err := os.Chtimes(filepath.Join(root, "etcd-register", "2", "digest.json"), later, later); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(filepath.Join(root, "raftnode-queue")); err != nil {
		t.Fatal(err)
	}
	if got, want := list(), "b etcd-register/2 unknown\na etcd-register/1 valid\n"; got != want {
		t.Errorf("after a change got\n%s want\n%s", got, want)
	}
}
