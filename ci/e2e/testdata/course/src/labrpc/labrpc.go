// Package labrpc has an endpoint with the fields of the course's. It has no network, because Capsize is that.
package labrpc

import (
	"bytes"
	"encoding/gob"
)

type reqMsg struct {
	svcMeth string
	args    []byte
	replyCh chan replyMsg
}

type replyMsg struct {
	ok    bool
	reply []byte
}

// ClientEnd is the endpoint of one peer.
type ClientEnd struct{ ch chan reqMsg }

// Call reports whether the reply to a call has arrived.
func (e *ClientEnd) Call(method string, args, reply any) bool {
	var request bytes.Buffer
	if err := gob.NewEncoder(&request).Encode(args); err != nil {
		panic(err)
	}
	replies := make(chan replyMsg)
	e.ch <- reqMsg{method, request.Bytes(), replies}
	answer := <-replies
	return answer.ok && gob.NewDecoder(bytes.NewReader(answer.reply)).Decode(reply) == nil
}
