package moves

import (
	"context"
	"slices"
	"testing"
	"time"
)

func TestAnInterceptedRequestIsSentOnlyAfterTheScriptHasActed(t *testing.T) {
	var before func(context.Context)
	cluster := Cluster{Intercept: func(_ string, f func(context.Context)) func() {
		before = f
		return func() {}
	}}
	withPlayer(t, cluster, func(s *Player) {
		events := make(chan string, 3)
		request := func() {
			time.Sleep(100 * time.Millisecond)
			events <- "listed"
			before(s.ctx)
			events <- "sent"
		}
		s.Members.Intercept("n1", func() { go request() }, func() {
			s.Wait(1)
			events <- "cut"
		})
		if got := []string{<-events, <-events, <-events}; !slices.Equal(got, []string{"listed", "cut", "sent"}) {
			t.Errorf("the order is %q, want listed, cut, sent", got)
		}
	})
}
