package workcopy

import (
	"path/filepath"
	"strings"
	"testing"
)

func newEmptyRepository(t *testing.T, branch string) Git {
	t.Helper()
	client := Git{Dir: t.TempDir()}
	if _, err := client.Run(t.Context(), "init", "--initial-branch", branch); err != nil {
		t.Fatal(err)
	}
	return client
}

func TestTheRepositoryOfAHookIsIgnored(t *testing.T) {
	chosen := newEmptyRepository(t, "chosen")
	ofHook := filepath.Join(newEmptyRepository(t, "hook").Dir, ".git")
	t.Setenv("GIT_DIR", ofHook)
	if branch, err := chosen.Run(t.Context(), "symbolic-ref", "--short", "HEAD"); branch != "chosen" {
		t.Errorf("the branch is %q (%v), want that of the directory", branch, err)
	}
	chosen.Env = []string{"GIT_DIR=" + ofHook}
	if branch, err := chosen.Run(t.Context(), "symbolic-ref", "--short", "HEAD"); branch != "hook" {
		t.Errorf("the branch is %q (%v), want that of the client's own variable", branch, err)
	}
}

func TestAnErrorHasTheMessageOfGit(t *testing.T) {
	t.Setenv("LC_ALL", "C")
	_, err := newEmptyRepository(t, "main").Commit(t.Context(), "missing")
	if err == nil || !strings.Contains(err.Error(), "Needed a single revision") {
		t.Errorf("the error is %v", err)
	}
}
