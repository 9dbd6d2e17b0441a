//go:build !linux || !amd64

package lockstep

import (
	"context"
	"runtime"

	"github.com/capsize-raft/capsize/internal/lockstep/job"
)

// Run returns [ErrUnavailable].
func Run(context.Context, job.Job) (job.Result, error) {
	return job.Result{}, unavailable("it needs Linux on amd64, and this is " + runtime.GOOS + " on " + runtime.GOARCH)
}
