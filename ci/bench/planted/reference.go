package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/base/files"
)

// referenceFile is the system file in a repository of the reference node.
const referenceFile = "capsize/raftnode.yaml"

// copyReferenceNode writes the checkout of Capsize in the working directory to dir. It adds a system file that knows
// the reference node only from outside, and builds it from the source.
func copyReferenceNode(ctx context.Context, dir string) error {
	if _, err := git(ctx, ".", "checkout-index", "--all", "--prefix", dir+"/"); err != nil {
		return err
	}
	text, err := os.ReadFile("ci/internal/mutants/raftnode.yaml")
	if err != nil {
		return err
	}
	text = append(text, "install: [go, build, -o, raftnode, ../cmd/raftnode]\n"...)
	return files.Create(filepath.Join(dir, referenceFile), 0o644, bytes.NewReader(text))
}
