package answers

import "github.com/capsize-raft/capsize/internal/base/lazy"

// Lost matches the errors of Go's network packages, and of most programs, for lost connections and time-outs.
var Lost = lazy.Compile(`(?i)context (deadline exceeded|canceled)|time(d )?-?out|deadline exceeded|connection (refused|reset|aborted|closed|is shut)|broken pipe|\bEOF\b` +
	`|no route to host|(network|host) is (unreachable|down)|use of closed network connection|server closed idle connection|transport is closing` +
	`|operation was canceled`)
