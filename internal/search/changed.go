package search

import (
	"context"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/search/changes"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// ReadChanges returns the changes in the program of a search. The result is nil in real time, which records no
// coverage, and for a program whose source is not in a directory of this machine.
func ReadChanges(ctx context.Context, described trial.Description, o Options) (*changes.Set, error) {
	if o.Plan.Cluster != plans.Virtual {
		return nil, nil
	}
	changed, err := changes.Read(ctx, described.Sources, o.Base)
	if err != nil {
		return nil, &plans.UsageError{Key: "--base", Value: o.Base, Reason: err.Error()}
	}
	return changed, nil
}
