package main

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"

	"github.com/hashicorp/raft"
)

// faultyTypes are the types of messages that -message-fault can strike. A heartbeat is an AppendEntries request that
// has no entries and no indexes.
var faultyTypes = []string{
	"AppendEntries", "AppendEntriesResponse", "Heartbeat", "HeartbeatResponse", "InstallSnapshot",
	"InstallSnapshotResponse", "RequestVote", "RequestVoteResponse", "RequestPreVote", "RequestPreVoteResponse",
	"TimeoutNow",
}

// errStruck is the answer to a request that is lost or late, and replaces a lost response. The library's requests
// are calls, so it would otherwise only wait for their timeout, and then get an error too.
var errStruck = errors.New("the message was struck by -message-fault")

// faultyTransport strikes single requests that a node receives, and single responses to them.
type faultyTransport struct {
	*raft.NetworkTransport
	fault    *store.MessageFault
	requests chan raft.RPC
}

// newFaultyTransport passes on the requests of a transport for as long as the process runs.
func newFaultyTransport(transport *raft.NetworkTransport, fault *store.MessageFault) *faultyTransport {
	t := &faultyTransport{NetworkTransport: transport, fault: fault, requests: make(chan raft.RPC)}
	go func() {
		for rpc := range transport.Consumer() {
			name := strings.TrimSuffix(reflect.TypeOf(rpc.Command).Elem().Name(), "Request")
			t.receive(name, rpc, func(rpc raft.RPC) { t.requests <- rpc })
		}
	}()
	return t
}

// Consumer returns the requests other than heartbeats.
func (t *faultyTransport) Consumer() <-chan raft.RPC { return t.requests }

// SetHeartbeatHandler sets the function that handles the heartbeats.
func (t *faultyTransport) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) { t.receive("Heartbeat", rpc, handle) })
}

// receive passes a request of the named type to handle, according to its fate.
func (t *faultyTransport) receive(name string, rpc raft.RPC, handle func(raft.RPC)) {
	fate := t.fault.FateOf(name)
	if fate == store.Deliver {
		handle(t.withFaultyResponse(name, rpc))
		return
	}

	// A snapshot is read from the connection, which must be ready for the next request afterwards.
	late := raft.RPC{Command: rpc.Command, RespChan: make(chan raft.RPCResponse, 1)}
	if rpc.Reader != nil {
		snapshot, err := io.ReadAll(rpc.Reader)
		if err != nil {
			rpc.Respond(nil, err)
			return
		}
		rpc.Reader = bytes.NewReader(snapshot)
		late.Reader = bytes.NewReader(snapshot)
	}
	if fate != store.Lose {
		time.AfterFunc(store.Lateness(), func() { handle(late) })
	}
	if fate == store.Duplicate {
		handle(rpc)
	} else {
		rpc.Respond(nil, errStruck)
	}
}

// withFaultyResponse returns a request whose response may be lost or late. A call cannot get two responses.
func (t *faultyTransport) withFaultyResponse(name string, rpc raft.RPC) raft.RPC {
	if t.fault.Fate() == store.Duplicate {
		return rpc
	}
	fate := t.fault.FateOf(name + "Response")
	if fate == store.Deliver {
		return rpc
	}
	caller := rpc.RespChan
	responses := make(chan raft.RPCResponse, 1)
	rpc.RespChan = responses
	go func() {
		response := <-responses
		if fate == store.Lose {
			response = raft.RPCResponse{Error: errStruck}
		} else {
			time.Sleep(store.Lateness())
		}
		caller <- response
	}()
	return rpc
}
