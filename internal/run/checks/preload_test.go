package checks

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/internal/run/checks/followers"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

// isHit selects the reads of a single key on n2.
func isHit(r *probetest.Request) bool {
	return r.Kind == "get" && r.Node == "n2" && r.Key == "capsize-load-503"
}

func TestEveryPreloadedValueIsReadOnEveryNode(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.Preload = probe.Preload{Keys: 1000, ValueSize: 100, Limit: time.Minute}
		c.Env.Followers.Update(func(f *clientloop.Followers) { f.ServeReads = true })
		check := Preload{Env: c.Env, Answers: &followers.Check{Env: c.Env, Members: members.New(c.Env)}}
		if err := check.Write(ctx); err != nil {
			c.Env.Say("%v", err)
			return
		}
		if len(c.Values) != 1000 || len(c.Values["capsize-load-7"]) != 100 || len(c.History.Events()) > 0 {
			t.Errorf("the preload has left %d values and %d events", len(c.Values), len(c.History.Events()))
		}
		check.Read(ctx)
	}, map[string]probetest.Case{
		"a correct cluster": {Want: "valid .*intact on n1, n2, n3.*3000 reads"},
		"slow reads": {Want: "valid .*3000 reads", Setup: func(c *probetest.Cluster) {
			c.OnRequest = func(r *probetest.Request) error {
				if r.Kind == "get" {
					r.Delay = 900 * time.Millisecond
				}
				return nil
			}
		}},
		"a read is impossible": {Want: "unknown only .* of 1000 preloaded values were read from n2", Setup: func(c *probetest.Cluster) {
			c.Fail(errors.ErrUnsupported, isHit)
		}},
		"a stale read that is allowed": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Env.Consistency = consistency.Sequential
			c.OnRequest = func(r *probetest.Request) error {
				r.IsIgnored = isHit(r) && c.History.Elapsed() < 2*time.Second
				return nil
			}
		}},
		"a stale read that lasts": {Want: "invalid", Setup: func(c *probetest.Cluster) {
			c.Env.Consistency = consistency.Sequential
			c.OnRequest = func(r *probetest.Request) error {
				r.IsIgnored = isHit(r)
				return nil
			}
		}},
		"values are lost": {
			Want: "invalid a preloaded value is lost or damaged on n2",
			Setup: func(c *probetest.Cluster) {
				c.OnRequest = func(r *probetest.Request) error {
					r.IsIgnored = isHit(r)
					return nil
				}
			},
		},
		"values are truncated": {
			Want: "invalid a preloaded value is lost or damaged on n2",
			Setup: func(c *probetest.Cluster) {
				c.OnRequest = func(r *probetest.Request) error {
					if isHit(r) {
						r.Text = c.Values[r.Key][:99]
					}
					return nil
				}
			},
		},
		"values are unreadable": {
			Want: "invalid a preloaded value cannot be read from n2",
			Setup: func(c *probetest.Cluster) {
				c.Fail(errors.New("bad block"), isHit)
			},
		},
		"the store is full": {Want: "nothing.*only 1.. of 1000 keys.*no room", Setup: func(c *probetest.Cluster) {
			c.Fail(errors.New("no room"), func(*probetest.Request) bool { return len(c.Values) > 100 })
		}},
	})
}
