//go:build unix

package harness

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/proctest"
)

// slowGit holds a lock in the repository until it is interrupted, unless the repository has the file "small".
const slowGit = `#!/bin/sh
while [ "$1" != -C ]; do shift || exit; done
cd "$2" || exit
[ -e small ] && { echo 0123456789ab; exit; }
trap 'rm index.lock; exit 130' INT
: > index.lock
while :; do sleep 0.01; done
`

func TestASlowGitIsInterruptedSoThatItRemovesItsLock(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "git"), []byte(slowGit), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	lock := filepath.Join(dir, "index.lock")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	described := make(chan string, 1)
	go func() { described <- commitOf(ctx, dir) }()
	proctest.Eventually(t, "git has its lock", func() bool { return files.Exists(lock) })
	cancel()
	if commit := <-described; commit != "" || files.Exists(lock) {
		t.Errorf("the commit is %q, and the lock is left: %t", commit, files.Exists(lock))
	}
	if err := os.WriteFile(filepath.Join(dir, "small"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if commit := commitOf(t.Context(), dir); commit != "0123456789ab" {
		t.Errorf("the commit of a small repository is %q", commit)
	}
}
