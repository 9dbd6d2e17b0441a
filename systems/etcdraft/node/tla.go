//go:build with_tla

package main

import (
	"io"
	"log/slog"

	"go.etcd.io/raft/v3"
)

// tlaLogger writes each event of the library at once, as a line of JSON.
type tlaLogger struct{ lines *slog.Logger }

func (l tlaLogger) TraceEvent(e *raft.TracingEvent) { l.lines.Info("trace", "event", e) }

// libraryTrace gives the file to the library. The events that the node derives are discarded.
func libraryTrace(file *traceFile) raft.TraceLogger {
	logger := tlaLogger{slog.New(slog.NewJSONHandler(file.out, nil))}
	file.out = io.Discard
	return logger
}
