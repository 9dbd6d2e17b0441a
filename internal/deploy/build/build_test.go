package build

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestAnInterruptedBuildLeavesNoFiles(t *testing.T) {
	tools := t.TempDir()
	began := filepath.Join(tools, "began")
	if err := os.WriteFile(filepath.Join(tools, "go"), []byte("#!/bin/sh\nmkdir \"$GOTMPDIR/go-build1\"\n: > \"$GOTMPDIR/part\"\n: > "+began+"\nexec sleep 60\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", tools+string(os.PathListSeparator)+os.Getenv("PATH"))
	ctx, stop := context.WithTimeout(t.Context(), 10*time.Second)
	defer stop()
	go func() {
		for ctx.Err() == nil {
			if _, err := os.Stat(began); err == nil {
				stop()
			}
			time.Sleep(time.Millisecond)
		}
	}()
	if _, err := Command(ctx, tools, "raftnode", filepath.Join(tools, "raftnode")); !errors.Is(err, context.Canceled) {
		t.Errorf("a build that was stopped: %v", err)
	}
	if left, err := os.ReadDir(tools); err != nil || len(left) != 2 {
		t.Errorf("the directory has more than the tools: %v, %v", left, err)
	}
}
