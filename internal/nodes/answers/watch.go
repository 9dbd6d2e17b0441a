package answers

import (
	"context"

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

type watcherKey struct{}

// Watch returns a context whose requests pass their answers to a function, instead of to an earlier one.
func Watch(ctx context.Context, watcher func(Received)) context.Context {
	return context.WithValue(ctx, watcherKey{}, watcher)
}

// Watcher returns the function of [Watch], or nil.
func Watcher(ctx context.Context) func(Received) {
	watcher, _ := ctx.Value(watcherKey{}).(func(Received))
	return watcher
}

type statusWatcherKey struct{}

// WatchStatuses returns a context whose requests for a status tell a function why their answer does not show whether
// the node leads. The error is nil if it does. The function must be safe for concurrent use.
func WatchStatuses(ctx context.Context, watcher func(error)) context.Context {
	return context.WithValue(ctx, statusWatcherKey{}, watcher)
}

// StatusWatcher returns the function of [WatchStatuses], or nil.
func StatusWatcher(ctx context.Context) func(error) {
	watcher, _ := ctx.Value(statusWatcherKey{}).(func(error))
	return watcher
}

type cutsKey struct{}

// WatchCuts returns a context whose requests can ask whether a fault may have closed their connection to a node.
func WatchCuts(ctx context.Context, mayBeCut func(node string) bool) context.Context {
	return context.WithValue(ctx, cutsKey{}, mayBeCut)
}

// MayBeCut asks the function of [WatchCuts]. It returns false if there is none.
func MayBeCut(ctx context.Context, node string) bool {
	mayBeCut, isWatched := ctx.Value(cutsKey{}).(func(string) bool)
	return isWatched && mayBeCut(node)
}
