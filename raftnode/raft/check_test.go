package raft

import (
	"math/rand/v2"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

// FuzzStep steps any message that can be decoded, in any role. The node may reject it or stop, but
// must not crash, and its data must stay consistent.
func FuzzStep(f *testing.F) {
	frame := func(messages ...Message) (b []byte) {
		for _, m := range messages {
			b = protowire.AppendBytes(b, EncodeMessage(nil, m))
		}
		return b
	}
	f.Add(uint8(Follower), frame(
		Message{Type: MsgApp, From: 2, To: 1, Term: 2, Entries: []Entry{{Index: 1, Term: 1}, {Index: 2, Term: 2}}},
		Message{Type: MsgApp, From: 3, To: 1, Term: 3, Index: 1, LogTerm: 1, Entries: []Entry{{Index: 2, Term: 3}}, Commit: 9},
		Message{Type: MsgHeartbeat, From: 3, To: 1, Term: 3, Commit: 9}))
	f.Add(uint8(Candidate), frame(Message{Type: MsgVoteResp, From: 2, To: 1, Term: 1}, Message{Type: MsgPreVote, From: 2, To: 1, Term: ^uint64(0) - 1}))
	f.Add(uint8(Leader), frame(
		Message{Type: MsgAppResp, From: 2, To: 1, Term: 1, Index: 9, Reject: true, RejectHint: ^uint64(0), LogTerm: 1},
		Message{Type: MsgAppResp, From: 2, To: 1, Term: 1, Index: ^uint64(0)},
		Message{Type: MsgHeartbeatResp, From: 2, To: 1, Term: 1, Context: []byte("\xff\xff\xff\xff\xff\xff\xff\xff")},
		Message{Type: MsgProp, From: 2, To: 1, Entries: []Entry{{Data: []byte("x")}}},
		Message{Type: MsgReadIndex, From: 3, To: 1, Entries: []Entry{{}}}))
	f.Fuzz(func(t *testing.T, role uint8, b []byte) {
		var messages []Message
		for len(b) > 0 {
			data, size := protowire.ConsumeBytes(b)
			if size < 0 {
				break
			}
			b = b[size:]
			if m, err := DecodeMessage(data); err == nil {
				messages = append(messages, m)
			}
		}
		stepMessages(t, role, messages)
	})
}

// Most inputs of FuzzStep do not pass checkMessage. Messages that consist of small numbers and of the
// largest ones pass it far more often.
func TestRandomMessagesLeaveANodeConsistent(t *testing.T) {
	for seed := range uint64(10000) {
		random := rand.New(rand.NewPCG(seed, 0))
		messages := make([]Message, 8)
		for i := range messages {
			messages[i] = randomMessage(random)
		}
		stepMessages(t, uint8(seed), messages)
		if t.Failed() {
			t.Fatalf("seed %d: %+v", seed, messages)
		}
	}
}

func randomMessage(random *rand.Rand) Message {
	numbers := []uint64{0, 0, 0, 1, 1, 1, 1, 1, 2, 2, 3, 9, ^uint64(0) - 1, ^uint64(0)}
	number := func() uint64 { return numbers[random.IntN(len(numbers))] }
	frequent := []MessageType{MsgProp, MsgApp, MsgAppResp, MsgSnap}
	m := Message{
		Type: MessageType(random.IntN(len(messageTypeNames))), To: 1, From: number(), Term: number(),
		LogTerm: number(), Index: number(), Commit: number(), Reject: random.IntN(3) == 0, RejectHint: number(),
	}
	if random.IntN(2) == 0 {
		m.Type = frequent[random.IntN(len(frequent))]
	}
	if random.IntN(2) == 0 {
		m.Snapshot = &Snapshot{Metadata: SnapshotMetadata{Index: number(), Term: number()}}
		m.Snapshot.Metadata.ConfState.Voters = []uint64{number(), number()}
	}
	for i := range random.Uint64N(3) {
		m.Entries = append(m.Entries, Entry{
			Type: EntryType(random.IntN(3)), Term: number(), Index: m.Index + 1 + i, Data: make([]byte, random.IntN(2)),
		})
	}
	return m
}

// stepMessages gives the messages to a node of three until it stops. The two lowest bits of role
// select the node's role, and the next two turn on PreVote and CheckQuorum.
func stepMessages(t *testing.T, role uint8, messages []Message) {
	l := newLab(t, 3, func(c *nodeConfig) { c.PreVote, c.CheckQuorum, c.MaxInflightMsgs = role&4 != 0, role&8 != 0, 2 })
	n := l.nodes[1]
	switch Role(role % 4) {
	case Leader:
		l.elect(1)
	case Candidate, PreCandidate:
		must(t, n.Campaign())
	case Follower:
	}
	for _, m := range messages {
		_ = n.Step(m)
		if n.Err() != nil {
			return
		}
		l.ready(1)
		l.persist(1)
		if n.Err() != nil {
			return
		}
		checkSound(t, n.raft)
	}
}

func checkSound(t *testing.T, r *raft) {
	if r.log.committed > r.log.lastIndex() || r.log.apply.returned > r.log.applicable(false) {
		t.Errorf("committed up to %d, given out up to %d, of %d", r.log.committed, r.log.apply.returned, r.log.lastIndex())
	}
	for _, p := range r.progress {
		if r.role == Leader && (p.match >= p.next || p.match > r.log.lastIndex() || p.inflight.count > p.inflight.maxMessages) {
			t.Errorf("progress of node %d: %+v", p.id, p)
		}
	}
}
