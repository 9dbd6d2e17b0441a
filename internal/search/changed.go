package search

import (
	"context"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/search/changes"
	"github.com/capsize-raft/capsize/internal/virtual"
)

// ReadChanges builds the program of a search, and returns its changes. The result is nil in real time, which records no
// coverage, and for a program whose source is not in a directory of this machine.
func ReadChanges(ctx context.Context, o Options) (*changes.Set, error) {
	if o.Plan.Cluster != virtual.Cluster {
		return nil, nil
	}
	described, err := harness.RunOptions{Out: o.Out, Installed: true}.Describe(ctx, o.Plan)
	if err != nil {
		return nil, err
	}
	changed, err := changes.Read(ctx, described.Sources, o.Base)
	if err != nil {
		return nil, &harness.UsageError{Key: "--base", Value: o.Base, Reason: err.Error()}
	}
	return changed, nil
}
