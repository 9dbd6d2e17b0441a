package answers

import (
	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// NotLeader matches the words with which most servers say that a node does not lead. It does not match the words of a
// leader that has lost its office, whose request may still take effect.
var NotLeader = lazy.Compile(`(?i)(?:not|n't|non|wrong)[ _-]?(?:(?:the|a|current|raft|cluster)[ _-]?)*leader`)

// Received is an answer to a request of a system file, with what the rules have made of it.
type Received struct {
	// Request is the key of the request in the file, such as "client.put".
	Request, Node string
	Status        int
	Body          []byte
	// Means is the meaning of the rule that has matched, or "" if none has.
	Means string
	// IsStated is true if that rule is in the file, and no default.
	IsStated bool
	// Err is the outcome of the request.
	Err error
}
