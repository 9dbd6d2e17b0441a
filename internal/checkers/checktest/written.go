package checktest

// This file writes the histories of tests to files, for checkers that read files.

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/capsize-raft/capsize/histories"
)

// WrittenFile writes events to a history.jsonl in the test's temporary directory and returns its path.
func WrittenFile(t testing.TB, events []histories.Event) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "history.jsonl")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	w, err := histories.NewWriter(file, histories.Header{Run: "test"})
	if err != nil {
		t.Fatal(err)
	}
	for i := range events {
		if err := w.Write(&events[i]); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(w.Flush(), file.Close()); err != nil {
		t.Fatal(err)
	}
	return path
}
