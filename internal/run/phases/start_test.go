package phases

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
)

// puts is a system whose clients can do one thing only.
type puts struct {
	systems.System
	systems.KV
	put func(ctx context.Context) error
}

func (p puts) Open(clusters.Cluster, string) (systems.KV, error) { return p, nil }
func (p puts) Close() error                                      { return nil }
func (p puts) Put(ctx context.Context, _ string, _ int64) (histories.Reply, error) {
	return histories.Reply{}, p.put(ctx)
}

func TestANodeThatIsNotReadyIsReportedWithItsLastError(t *testing.T) {
	hang := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
	for name, c := range map[string]struct {
		answers func(tried int) error // nil: none
		want    string
	}{
		"it answered until the last try": {func(tried int) error {
			if tried < 3 {
				return errors.New("500 no quorum")
			}
			return nil
		}, "n1 does not serve requests: 500 no quorum (context deadline exceeded)"},
		"it never answered": {func(int) error { return nil }, "n1 does not serve requests: no answer within 1s (context deadline exceeded)"},
	} {
		synctest.Test(t, func(t *testing.T) {
			tried := 0
			r := newTestRun(System{Adapter: puts{put: func(ctx context.Context) error {
				tried++
				if err := c.answers(tried); err != nil {
					return err
				}
				return hang(ctx)
			}}})
			ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
			defer cancel()
			err := r.Serves(ctx, "n1")
			if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

// A follower that refuses requests is ready once another node serves them, unless it serves them a little later.
func TestAFollowerMayRefuse(t *testing.T) {
	refuses := &histories.NotLeader{Answer: "503"}
	for name, c := range map[string]struct {
		served bool
		until  time.Duration // when it serves after all
		want   time.Duration // duration; 0: never
	}{
		"while another node serves": {true, time.Hour, refusalGrace},
		"while no node serves":      {false, time.Hour, 0},
		"for a moment":              {true, refusalGrace / 2, refusalGrace / 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			r := newTestRun(System{Adapter: puts{KV: reads{}, put: func(context.Context) error {
				if time.Since(began) >= c.until {
					return nil
				}
				return refuses
			}}})
			r.followers.served = c.served
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			err := r.Serves(ctx, "n1")
			if took := time.Since(began); (err == nil) != (c.want > 0) || c.want > 0 && (took < c.want || took > c.want+2*maxReadyPause) {
				t.Errorf("%s: after %v: %v", name, took, err)
			}
		})
	}
}

func TestTheErrorOfTheLeaderIsQuotedInsteadOfARedirect(t *testing.T) {
	redirect := &histories.NotLeader{Answer: "307"}
	var errs startErrors
	errs.set("n1", redirect)
	if err := errs.insteadOfRedirect(redirect); err != error(redirect) {
		t.Errorf("with redirects only: %v", err)
	}
	errs.set("n2", errors.New("the answer has no val"))
	if err := errs.insteadOfRedirect(redirect); !strings.Contains(err.Error(), "n2 does not serve requests: the answer has no val") {
		t.Errorf("with an error of the leader: %v", err)
	}
}

// reads is a client that reads nothing.
type reads struct{ systems.KV }

func (reads) Get(context.Context, string) (histories.Reply, error) { return histories.Reply{}, nil }

// started is a [Launcher] of nodes that already run.
type started struct{ log []string }

func (started) Launch(context.Context, string) error                  { return nil }
func (s started) LastLines(context.Context, string) ([]string, error) { return s.log, nil }

func TestAClusterThatDoesNotServeIsReportedWithTheLogOfANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		err := newToyRun("read-only").Start(t.Context(), started{log: []string{"opening", "the disk is read-only"}})
		failed, ofNode := errors.AsType[*NodeError](err)
		if !ofNode || failed.Node == "" || !strings.HasSuffix(err.Error(), "\n    the disk is read-only") {
			t.Errorf("%v", err)
		}
	})
}
