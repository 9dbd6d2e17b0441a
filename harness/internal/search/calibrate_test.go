package search

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

func TestProcessorsAreBusyOnlyWithoutSpareTime(t *testing.T) {
	for share, want := range map[float64]bool{0.7: false, 0.9: true} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			wereBusy := watchProcessors(func() (time.Duration, error) {
				return time.Duration(share * float64(runtime.GOMAXPROCS(0)) * float64(time.Since(began))), nil
			})
			time.Sleep(time.Second)
			if wereBusy() != want {
				t.Errorf("with a share of %g: want %t", share, want)
			}
		})
	}
}
