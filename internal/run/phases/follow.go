package phases

import (
	"context"

	"github.com/capsize-raft/capsize/internal/run/follow"
)

// Follow looks at the files of all nodes, and returns what has been observed of the keys of the script so far. The
// result is nil if nothing is observed, and later calls do not change it. Follow is safe for concurrent use.
func (r *Run) Follow(ctx context.Context) *follow.Record {
	if r.FollowKeys == nil {
		return nil
	}
	return r.FollowKeys(ctx)
}
