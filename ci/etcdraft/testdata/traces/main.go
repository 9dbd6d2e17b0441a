//go:build with_tla

// Command traces runs clusters on go.etcd.io/raft in memory, and writes the library's traces to DIR/BUG-SEED/NODE.
// Messages are lost, repeated and reordered; nodes crash, compact their logs, leave and join.
//
//	go run -tags with_tla . DIR SEEDS BUG...
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const size, steps = 3, 2500

func main() {
	var all sync.WaitGroup // the library sleeps for each message
	for _, bug := range os.Args[3:] {
		for seed := range must(strconv.ParseUint(os.Args[2], 10, 64)) {
			all.Go(func() {
				c := &cluster{bug: bug, seed: seed, Rand: rand.New(rand.NewPCG(seed, 1))}
				c.run()
				dir := filepath.Join(os.Args[1], fmt.Sprint(bug, "-", seed))
				check(os.Mkdir(dir, 0o755))
				for _, n := range c.nodes {
					check(os.WriteFile(filepath.Join(dir, fmt.Sprint("n", n.id)), n.trace.Bytes(), 0o644))
				}
			})
		}
	}
	all.Wait()
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

type cluster struct {
	*rand.Rand
	bug      string
	seed     uint64
	nodes    []*node
	network  []*pb.Message
	isolated uint64
}

type node struct {
	*raft.RawNode
	id     uint64
	disk   *raft.MemoryStorage
	writes []*pb.Message // with AsyncStorageWrites
	conf   *pb.ConfState
	trace  bytes.Buffer
}

func (n *node) TraceEvent(e *raft.TracingEvent) {
	check(json.NewEncoder(&n.trace).Encode(map[string]any{"event": e}))
}

func (c *cluster) async() bool { return c.seed%4 == 3 }

func (c *cluster) run() {
	if c.bug != "none" {
		defer func() { _ = recover() }() // the library detects some consequences of a bug
	}
	for id := range uint64(size) {
		n := &node{id: id + 1, disk: raft.NewMemoryStorage()}
		c.nodes = append(c.nodes, n)
		if c.seed%2 == 1 { // instead of Bootstrap
			check(n.disk.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{
				Index: new(uint64(10)), Term: new(uint64(5)), ConfState: &pb.ConfState{Voters: []uint64{1, 2, 3}},
			}}))
			check(n.disk.SetHardState(&pb.HardState{Term: new(uint64(5)), Commit: new(uint64(10))}))
		}
		c.start(n)
	}
	for range steps {
		c.step(c.nodes[c.IntN(size)])
	}
}

// start starts a node from its disk. Only Campaign begins elections, so a seed determines the run.
func (c *cluster) start(n *node) {
	n.writes, n.conf = nil, must(n.disk.Snapshot()).GetMetadata().GetConfState()
	n.RawNode = must(raft.NewRawNode(&raft.Config{
		ID: n.id, ElectionTick: 2 * steps, HeartbeatTick: 1, Storage: n.disk, MaxSizePerMsg: 40, MaxInflightMsgs: 8,
		PreVote: c.seed%3 == 0, AsyncStorageWrites: c.async(), StepDownOnRemoval: true, TraceLogger: n,
		Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	}))
	if must(n.disk.LastIndex()) > 0 {
		return
	}
	peers := []raft.Peer{{ID: 1}, {ID: 2}, {ID: 3}}
	if c.bug == "alone" {
		peers = []raft.Peer{{ID: n.id}}
	}
	check(n.Bootstrap(peers))
}

// step ignores the errors of requests: the library may drop any request.
func (c *cluster) step(n *node) {
	switch dice := c.IntN(1000); {
	case dice < 12:
		c.start(n)
	case dice < 18, dice < 40 && n.BasicStatus().Lead == 0:
		_ = n.Campaign()
	case dice < 40:
		n.Tick()
	case dice < 46:
		c.isolated = c.Uint64N(2 * size)
	case dice < 58:
		kinds := []pb.ConfChangeType{pb.ConfChangeAddNode, pb.ConfChangeAddNode, pb.ConfChangeAddLearnerNode}
		_ = n.ProposeConfChange(&pb.ConfChangeV2{
			Transition: pb.ConfChangeTransition(c.IntN(2)).Enum(),
			Changes:    []*pb.ConfChangeSingle{{Type: kinds[c.IntN(3)].Enum(), NodeId: new(2 + c.Uint64N(size-1))}},
		})
	case dice < 110:
		_ = n.Propose([]byte("x"))
	case dice < 150:
		n.Tick()
	case dice < 520:
		c.ready(n)
	case len(c.network) > 0:
		at := c.IntN(min(len(c.network), 4))
		m := proto.CloneOf(c.network[at])
		if c.IntN(20) > 0 {
			c.network = slices.Delete(c.network, at, at+1)
		}
		if m.GetFrom() != c.isolated && m.GetTo() != c.isolated {
			_ = c.nodes[m.GetTo()-1].Step(m)
		}
		if m.GetType() == pb.MsgSnap {
			c.nodes[m.GetFrom()-1].ReportSnapshot(m.GetTo(), raft.SnapshotFailure)
		}
	}
}

func (c *cluster) ready(n *node) {
	for _, m := range n.writes {
		c.save(n, &pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}, m.Entries, m.Snapshot)
		c.send(n, m.Responses)
	}
	n.writes = nil
	if !n.HasReady() {
		return
	}
	ready := n.Ready()
	if c.async() {
		c.send(n, ready.Messages)
		return
	}
	if c.IntN(60) == 0 { // a crash before the write
		if c.bug == "early" {
			c.send(n, ready.Messages)
		}
		c.start(n)
		return
	}
	c.save(n, ready.HardState, ready.Entries, ready.Snapshot)
	c.send(n, ready.Messages)
	c.apply(n, ready.CommittedEntries)
	n.Advance(ready)
}

func (c *cluster) save(n *node, state *pb.HardState, entries []*pb.Entry, snapshot *pb.Snapshot) {
	if !raft.IsEmptySnap(snapshot) {
		check(n.disk.ApplySnapshot(snapshot))
		n.conf = snapshot.GetMetadata().GetConfState()
	}
	check(n.disk.Append(entries))
	if raft.IsEmptyHardState(state) {
		return
	}
	state = proto.CloneOf(state)
	switch c.bug {
	case "vote":
		state.Vote = nil
	case "term":
		state.Term = new(uint64(1))
	}
	check(n.disk.SetHardState(state))
}

func (c *cluster) send(n *node, messages []*pb.Message) {
	for _, m := range messages {
		switch m.GetTo() {
		case raft.LocalAppendThread:
			n.writes = append(n.writes, m)
		case raft.LocalApplyThread:
			c.apply(n, m.Entries)
			c.send(n, m.Responses)
		case n.id:
			_ = n.Step(m)
		default:
			m = proto.CloneOf(m)
			if c.bug == "request" && (m.GetType() == pb.MsgVote || m.GetType() == pb.MsgPreVote) {
				m.LogTerm = m.Term // the transport confuses two fields, and every log seems up to date
			}
			c.network = append(c.network, m)
		}
	}
}

func (c *cluster) apply(n *node, entries []*pb.Entry) {
	for _, e := range entries {
		switch e.GetType() {
		case pb.EntryConfChange:
			change := new(pb.ConfChange)
			check(proto.Unmarshal(e.Data, change))
			n.conf = n.ApplyConfChange(change)
		case pb.EntryConfChangeV2:
			change := new(pb.ConfChangeV2)
			check(proto.Unmarshal(e.Data, change))
			n.conf = n.ApplyConfChange(change)
		}
	}
	if len(entries) == 0 || c.IntN(6) > 0 {
		return
	}
	first := entries[0].GetIndex()
	last := entries[len(entries)-1].GetIndex()
	if state, _, _ := n.disk.InitialState(); first > size && last <= state.GetCommit() {
		must(n.disk.CreateSnapshot(last, n.conf, nil))
		check(n.disk.Compact(last))
	}
}
