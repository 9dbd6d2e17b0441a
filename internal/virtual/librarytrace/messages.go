package librarytrace

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/virtual/observed"
)

// MessageLog returns the text of a [loglines.PeerFile]. origin is the time 0 of the history, as a time of the messages,
// and nodeOf returns the node of a process. It returns nil if two nodes have the same ID, as in different Raft groups.
func MessageLog(messages []*observed.Message, origin int64, nodeOf func(process any) string) []byte {
	nodes := make(map[observed.ID]string)
	members := make(loglines.PeerMembers)
	for _, m := range messages {
		node := nodeOf(m.Process)
		if cmp.Or(nodes[m.Own], node) != node {
			return nil
		}
		nodes[m.Own] = node
	}
	for id, node := range nodes {
		if id.Number != 0 {
			members[strconv.FormatUint(id.Number, 16)] = node
		}
	}
	log := members.Append(nil)
	for _, m := range messages {
		if m.IsStart {
			continue
		}
		line := loglines.PeerMessage{
			At: time.Duration(m.Time - origin), IsReceived: m.IsReceived, From: nodes[m.Own],
			To: cmp.Or(nodes[m.Peer], "unknown"), Text: describeMessage(m),
		}
		if m.IsReceived {
			line.From, line.To = line.To, line.From
		}
		log = line.Append(log)
	}
	return log
}

// describeMessage returns the type of a message, and those of its values that are not 0. A label that ends with a
// question mark is that of a boolean.
func describeMessage(m *observed.Message) string {
	text := append(make([]byte, 0, 128), m.Type...)
	switch {
	case m.Type != "":
	case m.Number >= 0 && int(m.Number) < len(etcdRaftTypes):
		text = append(text, etcdRaftTypes[m.Number]...)
	default:
		text = fmt.Appendf(text, "Msg%d", m.Number)
	}
	values := m.Values[:]
	for label := range strings.SplitSeq(m.Labels, " ") {
		name, isBoolean := strings.CutSuffix(label, "?")
		if values[0] != 0 {
			text = append(append(text, ' '), name...)
		}
		if values[0] != 0 && !isBoolean {
			text = strconv.AppendUint(append(text, '='), values[0], 10)
		}
		values = values[1:]
	}
	return string(text)
}

// etcdRaftTypes has the names of raftpb.MessageType. Its method String takes locks, so a hook must not call it.
var etcdRaftTypes = strings.Fields(`MsgHup MsgBeat MsgProp MsgApp MsgAppResp MsgVote MsgVoteResp MsgSnap MsgHeartbeat
	MsgHeartbeatResp MsgUnreachable MsgSnapStatus MsgCheckQuorum MsgTransferLeader MsgTimeoutNow MsgReadIndex
	MsgReadIndexResp MsgPreVote MsgPreVoteResp`)
