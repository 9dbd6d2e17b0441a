package clusters

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestWorkOutlastsAnInterruptionForSoLongOnly(t *testing.T) {
	const by, limit = 10 * time.Second, time.Minute
	for what, c := range map[string]struct{ interrupted, ends time.Duration }{
		"never interrupted":              {2 * limit, limit},
		"interrupted in the middle":      {20 * time.Second, 30 * time.Second},
		"interrupted near its limit":     {limit - time.Second, limit},
		"interrupted before it is begun": {0, by},
	} {
		synctest.Test(t, func(t *testing.T) {
			parent, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			if c.interrupted == 0 {
				interrupt()
			} else {
				defer time.AfterFunc(c.interrupted, interrupt).Stop()
			}
			began := time.Now()
			ctx, cancel := WithGrace(parent, by, limit)
			defer cancel()
			<-ctx.Done()
			if took := time.Since(began); took != c.ends {
				t.Errorf("%s: it ends after %s, want %s", what, took, c.ends)
			}
		})
	}
}
