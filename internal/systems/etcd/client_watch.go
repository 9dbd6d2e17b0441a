package etcd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/systems/web"
)

// A watch of etcd is an endless stream. The client keeps it open between calls of Watch, as applications do:
// a server that repeats or omits a change in the middle of a stream would go undetected if each call started
// a new one.

// Watch waits for changes of a space after a revision, and returns the next message of the client's stream.
// If the last call did not end at that revision, it starts a new stream.
func (c *client) Watch(ctx context.Context, space string, after int64) (histories.Reply, error) {
	if c.stream == nil || c.stream.space != space || c.stream.revision != after {
		c.endWatch()
		c.stream = c.watch(space, after)
	}
	wait := time.Until(deadline(ctx)) * 9 / 10 // a silent stream is not an error: return before ctx ends
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for {
		select {
		case message, open := <-c.stream.messages:
			if !open {
				err := c.stream.err
				c.endWatch()
				return histories.Reply{}, err
			}
			if message.Created {
				c.stream.created = true
				continue
			}
			return c.watchReply(message)
		case <-timer.C:
			if !c.stream.created {
				c.endWatch()
				return histories.Reply{}, fmt.Errorf("watch %s: timed out: the watch was not created within %s", space,
					wait.Round(time.Millisecond))
			}
			return histories.Reply{Value: histories.Micros(), Revision: after}, nil
		}
	}
}

func deadline(ctx context.Context) time.Time {
	if end, bounded := ctx.Deadline(); bounded {
		return end
	}
	return time.Now().Add(time.Minute)
}

// watchReply returns the reply for one message. The message's header has the revision of the store when it
// was sent, and changes of earlier revisions may still be on their way. So a message with changes covers only
// these. A message without changes means that every change up to the header's revision was sent.
func (c *client) watchReply(message watchAnswer) (histories.Reply, error) {
	space := c.stream.space
	if message.Canceled {
		c.endWatch()
		if message.Compacted > 0 {
			// Only revisions before the compacted one are lost: its own changes can still be watched.
			return histories.Reply{}, &histories.Refusal{Found: histories.Int(message.Compacted - 1), Said: true}
		}
		return histories.Reply{}, fmt.Errorf("watch %s: cancelled by etcd: %s", space, message.Reason)
	}
	reply := histories.Reply{Revision: message.Header.Revision}
	changes := make([]histories.Micro, 0, len(message.Events))
	for _, event := range message.Events {
		m := histories.Micro{
			F: "put", Key: strings.TrimPrefix(string(event.KV.Key), space+"/"), Revision: event.KV.ModRevision,
		}
		if event.Type == "DELETE" {
			m.F = "delete"
		} else {
			value, err := strconv.ParseInt(string(event.KV.Value), 10, 64)
			if err != nil {
				return histories.Reply{}, fmt.Errorf("watch %s: the value of %s is not a number: %w", space, event.KV.Key, err)
			}
			m.Value = histories.Int(value)
		}
		changes = append(changes, m)
		reply.Revision = event.KV.ModRevision
	}
	reply.Value = histories.Micros(changes...)
	c.stream.revision = reply.Revision
	return reply, nil
}

func (c *client) endWatch() {
	if c.stream != nil {
		c.stream.end()
		c.stream = nil
	}
}

// watchAnswer is one message of a watch.
type watchAnswer struct {
	Header    header `json:"header"`
	Created   bool   `json:"created"`
	Canceled  bool   `json:"canceled"`
	Compacted int64  `json:"compact_revision,string"`
	Reason    string `json:"cancel_reason"`
	Events    []struct {
		Type string `json:"type"` // "DELETE"; a put has none
		KV   struct {
			Key         []byte `json:"key"`
			Value       []byte `json:"value"`
			ModRevision int64  `json:"mod_revision,string"`
		} `json:"kv"`
	} `json:"events"`
}

// stream is a watch that stays open between calls of Watch.
type stream struct {
	space    string
	revision int64 // up to which changes were returned
	created  bool  // the node has confirmed the watch
	// messages buffers a few messages. When it is full, etcd sees a slow client, which it must tolerate. The
	// channel is closed at the end of the stream, after err is set.
	messages chan watchAnswer
	err      error
	cancel   context.CancelFunc
	reading  sync.WaitGroup
}

const maxMessages = 16

func (s *stream) end() {
	s.cancel()
	s.reading.Wait()
}

// watch starts a stream of the changes after a revision.
func (c *client) watch(space string, after int64) *stream {
	ctx, cancel := context.WithCancel(context.Background())
	s := &stream{space: space, revision: after, messages: make(chan watchAnswer, maxMessages), cancel: cancel}
	s.reading.Go(func() {
		defer close(s.messages)
		s.err = fmt.Errorf("watch %s: %w", space, s.read(ctx, c, after))
	})
	return s
}

// read reads messages until the stream or ctx ends, and returns the reason.
func (s *stream) read(ctx context.Context, c *client, after int64) error {
	within := spaceRange(s.space, 0, everyItem)
	body := map[string]any{"create_request": map[string]any{
		"key": within.Key, "range_end": within.End, "start_revision": strconv.FormatInt(after+1, 10), "progress_notify": true,
	}}
	request, err := web.NewRequest(ctx, http.MethodPost, c.base+"/v3/watch", body)
	if err != nil {
		return err
	}
	response, err := c.web.Stream(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }() // closed with ctx anyway
	for messages := json.NewDecoder(response.Body); ; {
		var message struct {
			Result *watchAnswer    `json:"result"`
			Error  json.RawMessage `json:"error"`
		}
		if err := messages.Decode(&message); errors.Is(err, io.EOF) {
			return fmt.Errorf("the node ended the stream: %w", err)
		} else if err != nil {
			return err
		}
		if message.Result == nil {
			return fmt.Errorf("%s: %s", response.Status, message.Error)
		}
		select {
		case s.messages <- *message.Result:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
