package answers

import "github.com/capsize-raft/capsize/internal/base/lazy"

// Lost matches the messages with which Go's network packages, and most other programs, report a lost connection or a
// timeout.
var Lost = lazy.Compile(`(?i)context (deadline exceeded|canceled)|time(d )?-?out|deadline exceeded|connection (refused|reset|aborted|closed|is shut)|broken pipe|\bEOF\b` +
	`|no route to host|(network|host) is (unreachable|down)|use of closed network connection|server closed idle connection|transport is closing` +
	`|operation was canceled`)

// NotReady is the error of an operation that was not sent, because its node was still starting.
const NotReady = "the node is not ready"
