package replica

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/capsize-raft/capsize/raftnode/internal/varint"
	"github.com/capsize-raft/capsize/raftnode/raft"
)

// Packet has the messages of all groups for one peer, which passes it to [Groups.Receive].
type Packet struct {
	To   uint64
	Data []byte
}

// A packet is a sequence of records, each of which begins with its type. Numbers are varints.
//
//	message     group | length, message as package raft encodes it
//	heartbeats  number of heartbeats | each: group, term, commit index
//	beat        length, a bit for each group: see sleep
const (
	recordMessage    = 1
	recordHeartbeats = 2
	recordBeat       = 3

	// fullPacketBytes is the size at which the next packet begins.
	fullPacketBytes = 256 << 10
)

// peer is another node, with what all groups have for it.
type peer struct {
	id         uint64
	records    []byte
	heartbeats []heartbeat

	streams   []stream
	streaming bool
	refused   bool // the last stream failed, so the next one waits for a beat

	heard    int    // tick of its last beat
	sleeping bitmap // of its last beat; nil before the first
}

// heartbeat is a MsgHeartbeat that confirms no read.
type heartbeat struct{ group, term, commit uint64 }

// peer returns nil if the ID is not that of another member.
func (s *Groups) peer(id uint64) *peer {
	if id == raft.None || id == s.config.ID || id > uint64(len(s.peers)) {
		return nil
	}
	return &s.peers[id-1]
}

// send adds a message to the next packet for its receiver.
func (s *Groups) send(g *group, m *raft.Message) {
	p := s.peer(m.To)
	if p == nil || g.sent[p.id-1].redundant(m, s.now) {
		return
	}
	if m.Type == raft.MsgHeartbeat && len(m.Context) == 0 {
		p.heartbeats = append(p.heartbeats, heartbeat{uint64(g.index), m.Term, m.Commit})
		return
	}
	s.scratch = raft.EncodeMessage(s.scratch[:0], *m)
	p.records = appendBytes(binary.AppendUvarint(append(p.records, recordMessage), uint64(g.index)), s.scratch)
	if len(p.records) >= fullPacketBytes {
		s.finishPacket(p)
	}
}

func appendBytes(b, data []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(data))), data...)
}

func (s *Groups) finishPacket(p *peer) {
	if len(p.heartbeats) > 0 {
		p.records = binary.AppendUvarint(append(p.records, recordHeartbeats), uint64(len(p.heartbeats)))
	}
	for _, h := range p.heartbeats {
		p.records = binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(p.records, h.group), h.term), h.commit)
	}
	if len(p.records) > 0 {
		s.packets = append(s.packets, Packet{p.id, bytes.Clone(p.records)})
	}
	p.records = p.records[:0]
	p.heartbeats = p.heartbeats[:0]
}

// Packets returns the messages of the Outputs since the last call, usually as one packet for each peer. The events of
// these Outputs must be recorded first. A single group has no packets.
func (s *Groups) Packets() []Packet {
	for i := range s.peers {
		s.finishPacket(&s.peers[i])
	}
	packets := s.packets
	s.packets = nil
	return packets
}

var errPacket = errors.New("malformed packet")

// Receive handles a packet from a peer. After an error the rest of the packet is lost.
func (s *Groups) Receive(from uint64, packet []byte) error {
	p := s.peer(from)
	if p == nil {
		return fmt.Errorf("node %d is not a peer", from)
	}
	in := varint.NewReader(packet)
	for !in.Complete() {
		var err error
		switch in.Next() {
		case recordMessage:
			err = s.receiveMessage(in)
		case recordHeartbeats:
			err = s.receiveHeartbeats(from, in)
		case recordBeat:
			err = s.receiveBeat(p, in.Bytes(len(packet)))
		default:
			err = errPacket
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Groups) receiveMessage(in *varint.Reader) error {
	group := in.Next()
	data := in.Bytes(len(in.Rest()))
	m, err := raft.DecodeMessage(data)
	if err != nil || in.Bad() || group >= uint64(len(s.all)) {
		return errors.Join(errPacket, err)
	}
	g := &s.all[group]
	if m.Type != raft.MsgHeartbeatResp {
		s.wake(g)
	}
	g.Receive(m)
	s.touch(g)
	return nil
}

func (s *Groups) receiveHeartbeats(from uint64, in *varint.Reader) error {
	for range in.Next() {
		h := heartbeat{in.Next(), in.Next(), in.Next()}
		if in.Bad() || h.group >= uint64(len(s.all)) {
			return errPacket
		}
		g := &s.all[h.group]
		g.Receive(raft.Message{Type: raft.MsgHeartbeat, From: from, To: s.config.ID, Term: h.term, Commit: h.commit})
		s.touch(g)
	}
	return nil
}
