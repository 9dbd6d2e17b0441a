package search

import (
	"context"
	"errors"
	"os"

	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// Calibrate measures a system as [Rules] does before its scripts, and runs no other test. It keeps no files, because a
// search without tests has no verdict that is worth listing.
func Calibrate(ctx context.Context, runner trial.Runner, o Options) (results.Calibration, error) {
	scratch, err := os.MkdirTemp(o.Plan.Runs, ".calibration-")
	if err != nil {
		return results.Calibration{}, err
	}
	defer func() { _ = os.RemoveAll(scratch) }() // The measurements are valid even if files remain.
	o.Plan.Runs = scratch
	result, err := RunRules(ctx, runner, o, []rules.Rule{})
	if err != nil {
		return results.Calibration{}, err
	}
	if result.Calibration == nil {
		return results.Calibration{}, errors.New(result.Headline)
	}
	return *result.Calibration, nil
}
