package network

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

func TestOnlyALinkThatGarblesChangesTheData(t *testing.T) {
	for _, share := range []float64{0, 1} {
		n := New(1)
		l := &link{shape: faultspec.Shape{Garble: share}}
		random := rand.New(rand.NewPCG(1, 1))
		s := n.stream(l, "n2", random)
		s.reverse = n.stream(new(link), "n1", random)
		sent := make([]byte, 100)
		now := time.Now()
		s.sendData(now, sent)
		received := make([]byte, len(sent))
		size := s.peek(now.Add(time.Hour), received)
		if size != len(sent) || bytes.Equal(sent, received) != (share == 0) {
			t.Errorf("share %v: received %v", share, received[:size])
		}
	}
}
