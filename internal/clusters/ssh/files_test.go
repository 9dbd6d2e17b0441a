package ssh

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

func TestATransferEndsOnlyWithoutProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, began := &host{client: new(connection)}, time.Now()
		err := h.transfer(t.Context(), func(ctx context.Context) error {
			for time.Since(began) < time.Hour && wait.Sleep(ctx, stallLimit/2) {
				h.answered.Add(1)
			}
			<-ctx.Done()
			return context.Cause(ctx)
		})
		mentions(t, "a transfer that stalls after an hour", err, "no progress for 1m")
		if took := time.Since(began); took < time.Hour+stallLimit || took > time.Hour+2*stallLimit {
			t.Errorf("it ended after %s", took)
		}
	})
}

func TestEachPacketOfAnUploadIsProgress(t *testing.T) {
	_, o := newServer(t)
	h := connect(t, o).host("n1")
	const packets, statusBytes = 100, 13
	if err := h.Put(t.Context(), write(t, string(make([]byte, packets<<15))), "f", 0o600); err != nil || h.answered.Load() < packets*statusBytes {
		t.Errorf("%d bytes of answers, %v", h.answered.Load(), err)
	}
}
