package server

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/raftnode/replica"
)

// changedBody is a change of a key; the value is null if the key was deleted.
type changedBody struct {
	Key      text   `json:"key"`
	Value    *text  `json:"value"`
	Revision uint64 `json:"revision"`
}

// watchBody has all changes of a range after one revision up to another, in order.
type watchBody struct {
	Changes  []changedBody `json:"changes"`
	Revision uint64        `json:"revision"` // after which the next request continues
}

// watchResult is the result of one query of the changes.
type watchResult struct {
	list        []kv.Change
	upTo, since uint64
	known       bool
	moved       <-chan struct{} // closed when there may be more changes
}

// serveWatch responds as soon as there are changes after a revision, or without any at the time
// limit. It returns committed changes that this node has applied, completely and in order. If the
// node is behind, they are late.
func (s *Server) serveWatch(c *exchange) {
	after, err := strconv.ParseUint(c.query("after"), 10, 63)
	if err != nil {
		respondError(c, http.StatusBadRequest, true,
			fmt.Sprintf("after %q: want the revision after which to begin, 0 for all", c.query("after")))
		return
	}
	timeout, err := timeoutOf(c)
	if err != nil {
		respondError(c, http.StatusBadRequest, true, err.Error())
		return
	}
	group, err := kv.GroupOfRange(c.query("from"), c.query("to"), s.config.Groups)
	if err != nil {
		respondError(c, http.StatusBadRequest, true, err.Error())
		return
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for {
		result, err := s.readChanges(ctx, group, c.query("from"), c.query("to"), after)
		switch {
		case err != nil && ctx.Err() == nil:
			s.metrics.request("watch", replica.Refused, began)
			respondError(c, http.StatusServiceUnavailable, true, err.Error())
			return
		case err == nil && !result.known:
			s.metrics.request("watch", replica.Refused, began)
			respond(c, http.StatusGone, struct {
				errorBody
				Since uint64 `json:"since"`
			}{
				errorBody{
					fmt.Sprintf("the changes after revision %d are forgotten: they are known from %d on", after, result.since),
					outcome(true),
				}, result.since,
			})
			return
		case len(result.list) > 0 || ctx.Err() != nil:
			s.metrics.request("watch", replica.Done, began)
			respond(c, http.StatusOK, result.body(after))
			return
		}
		select {
		case <-result.moved:
		case <-s.stopped:
		case <-ctx.Done():
		}
	}
}

// readChanges queries the changes in the loop.
func (s *Server) readChanges(
	ctx context.Context, group int, from, to string, after uint64,
) (w watchResult, err error) {
	results := make(chan watchResult, 1)
	err = s.call(ctx, func() {
		if s.moved == nil {
			s.moved = make(chan struct{})
		}
		w := watchResult{moved: s.moved}
		w.list, w.upTo, w.since, w.known = s.groups.Replica(group).Changes(from, to, after)
		results <- w
	})
	if err == nil {
		w = <-results
	}
	return w, err
}

func (w *watchResult) body(after uint64) watchBody {
	body := watchBody{Changes: make([]changedBody, len(w.list)), Revision: max(after, w.upTo)}
	for i, c := range w.list {
		body.Changes[i] = changedBody{Key: text(c.Key), Revision: c.Revision}
		if value := text(c.Value); !c.Deleted {
			body.Changes[i].Value = &value
		}
	}
	return body
}
