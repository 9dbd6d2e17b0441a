package rand

import (
	"runtime"
	"sync/atomic"
)

func capsizeGenerator() *atomic.Pointer[Rand] {
	return runtime.CapsizeStandardVar(&globalRandGenerator, 11, func(own *atomic.Pointer[Rand]) {
		r := New(new(lockedSource))
		r.Seed(int64(runtime.CapsizeCurrent().Seed()))
		own.Store(r)
	})
}
