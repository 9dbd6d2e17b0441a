package slog

import (
	loginternal "log/internal"
	"runtime"
	"sync/atomic"
)

func capsizeDefault() *atomic.Pointer[Logger] {
	return runtime.CapsizeStandardVar(&defaultLogger, 4, func(own *atomic.Pointer[Logger]) {
		own.Store(New(newDefaultHandler(loginternal.DefaultOutput)))
	})
}
