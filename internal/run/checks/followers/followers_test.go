package followers

import (
	"context"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

func TestTheGuessIsWithdrawnOnlyIfOneFollowerIsHealthierThanAnother(t *testing.T) {
	errFollower := answers.Error{Text: "500 ask another node", Unmatched: 500}
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		check := &Check{Env: c.Env, guessedReads: true}
		c.Env.Followers.Update(func(f *clientloop.Followers) { f.AmbiguousReads = true })
		check.Review(ctx)
	}, map[string]probetest.Case{
		"all followers fail alike": {Want: "nothing$", Setup: func(c *probetest.Cluster) {
			c.Fail(errFollower, func(r *probetest.Request) bool { return r.Node != "n1" })
		}},
		"a deposed leader serves for a moment": {Want: "nothing$", Setup: func(c *probetest.Cluster) {
			c.Fail(errFollower, func(r *probetest.Request) bool {
				return r.Node == "n3" || r.Node == "n2" && c.History.Elapsed() > time.Second
			})
		}},
		"only n3 fails": {Want: "nothing.*no longer counts as healthy", Setup: func(c *probetest.Cluster) {
			c.Fail(errFollower, func(r *probetest.Request) bool { return r.Node == "n3" })
		}},
	})
}
