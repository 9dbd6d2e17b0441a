package checks

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

func TestAKeyIsAccusedOnlyIfItAloneStaysStuck(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.UseRegisters(20)
		c.Checkers = nil
		check := &StuckKeys{Env: c.Env, Old: &OldKeys{HasRead: true}}
		for _, outcome := range []histories.Type{histories.OK, histories.Info, histories.Info} {
			check.Old.Keys.Observe(histories.Operation{F: "write", Key: "k1", Type: outcome})
		}
		check.Old.Keys.Observe(histories.Operation{F: "read", Key: "k1", Type: histories.Fail, Final: true})
		check.Run(ctx)
	}, map[string]probetest.Case{
		"the key has recovered": {Want: "valid each key whose updates had failed repeatedly accepted one"},
		"it is slow": {Want: "valid .*accepted one", Setup: func(c *probetest.Cluster) {
			c.OnRequest = func(r *probetest.Request) error {
				if r.Key == "k1" {
					r.Delay = 5 * time.Second
				}
				return nil
			}
		}},
		"it is locked for a while": {Want: "valid .*accepted one", Setup: func(c *probetest.Cluster) {
			c.Fail(probetest.ErrHang, func(r *probetest.Request) bool { return r.Key == "k1" && c.History.Elapsed() < 9*time.Second })
		}},
		"only n2 serves it": {Want: "valid .*accepted one", Setup: func(c *probetest.Cluster) {
			c.Fail(probetest.ErrHang, func(r *probetest.Request) bool { return r.Key == "k1" && r.Node != "n2" })
		}},
		"the cluster has a short outage": {Want: "valid .*accepted one", Setup: func(c *probetest.Cluster) {
			c.Fail(errors.New("no leader"), func(*probetest.Request) bool { return c.History.Elapsed() < 5*time.Second })
		}},
		"a short outage hides no stuck key": {Want: "invalid .*each write of k1 failed", Setup: func(c *probetest.Cluster) {
			c.Fail(errors.New("no leader"), func(r *probetest.Request) bool {
				return c.History.Elapsed() < 5*time.Second || r.Kind == "put" && r.Key == "k1"
			})
		}},
		"each try of the key causes an outage": {Want: "unknown .*short outage", Setup: func(c *probetest.Cluster) {
			var until time.Duration
			c.Fail(errors.New("no leader"), func(r *probetest.Request) bool {
				if r.Key == "k1" {
					until = c.History.Elapsed() + 3*time.Second
				}
				return c.History.Elapsed() < until
			})
		}},
		"the cluster is read-only": {
			Want: "unknown .*accepts no other write either",
			Setup: func(c *probetest.Cluster) {
				c.Fail(probetest.ErrHang, func(r *probetest.Request) bool { return r.Kind == "put" })
			},
		},
		"the key is unreadable": {
			Want: "invalid .*each read of k1 failed.*bad block",
			Setup: func(c *probetest.Cluster) {
				c.Fail(errors.New("bad block"), func(r *probetest.Request) bool { return r.Kind == "get" })
			},
		},
		"the key is stuck": {Want: "invalid .*each write of k1 failed", Setup: func(c *probetest.Cluster) {
			c.Fail(probetest.ErrHang, func(r *probetest.Request) bool { return r.Kind == "put" && r.Key == "k1" })
		}},
	})
}

func TestSlowKeysHideNoStuckOne(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.UseRegisters(20)
		c.Checkers = nil
		check := &StuckKeys{Env: c.Env, Old: &OldKeys{HasRead: true}}
		for i := range 2 * 1000 {
			check.Old.Keys.Observe(histories.Operation{F: "write", Key: fmt.Sprint("k", i/2), Type: histories.Info})
		}
		c.OnRequest = func(r *probetest.Request) error {
			r.Delay = 900 * time.Millisecond
			if r.Key == "k999" {
				return probetest.ErrHang
			}
			return nil
		}
		check.Run(ctx)
	}, map[string]probetest.Case{"the last key is stuck": {Want: "invalid .*each write of k999 failed"}})
}
