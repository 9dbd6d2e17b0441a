package main

import (
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"
)

// slowQuorum is a library that confirms each read after a round trip.
type slowQuorum struct {
	library
	roundTrip time.Duration
	pending   *pendingRequests
}

func (q slowQuorum) ReadIndex(request []byte) {
	time.AfterFunc(q.roundTrip, func() { q.pending.complete(binary.LittleEndian.Uint64(request), store.Result{}) })
}

func TestAReadSucceedsAlthoughItsRoundTripExceedsTheFirstRetry(t *testing.T) {
	cases := map[time.Duration]bool{readRetry / 2: true, readRetry * 3 / 2: true, time.Hour: false}
	for roundTrip, succeeds := range cases {
		synctest.Test(t, func(t *testing.T) {
			n := &node{
				raft:   &driver{calls: make(chan call)},
				trace:  &tracer{file: &traceFile{}},
				store:  store.New(),
				habits: &habits{},
			}
			defer close(n.raft.calls)
			go func() {
				for c := range n.raft.calls {
					c.done <- c.do(slowQuorum{roundTrip: roundTrip, pending: &n.pending})
				}
			}()
			if _, err := n.Do(t.Context(), store.Command{Op: "get", Key: "k"}, nil); (err == nil) != succeeds {
				t.Errorf("with a round trip of %v, the read returned the error %v", roundTrip, err)
			}
		})
	}
}
