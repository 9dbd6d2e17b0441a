package loglines

// This file formats and reads the log of the messages that the nodes of an observed Raft library exchange. The
// log only helps to explain a run, and no verdict depends on it. It is a text file in the run directory, which uses the
// same times and node names as the report, so that people can search it:
//
//	member 2 n2
//	1.652000 sent n1 n2 MsgApp term=2 index=7
//	1.653000 received n1 n2 MsgApp term=2 index=7

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// PeerFile is the name of the log in the run directory.
const PeerFile = "messages.txt"

// PeerMessage is a message that a node has sent or received.
type PeerMessage struct {
	At         time.Duration
	IsReceived bool
	From, To   string
	// Text describes the message. It must not contain a line break.
	Text string
}

// PeerMembers maps the IDs that the library uses in its logs to the names of the nodes.
type PeerMembers map[string]string

// Append appends one line for each member to record. These lines come first in the file.
func (m PeerMembers) Append(record []byte) []byte {
	for _, id := range slices.Sorted(maps.Keys(m)) {
		record = fmt.Appendf(record, "member %s %s\n", id, m[id])
	}
	return record
}

// Append appends the message to record as one line. It avoids package fmt for speed, because each test of a search has
// thousands of messages.
func (m PeerMessage) Append(record []byte) []byte {
	verb := "sent"
	if m.IsReceived {
		verb = "received"
	}
	record = strconv.AppendFloat(record, m.At.Truncate(time.Microsecond).Seconds(), 'f', 6, 64)
	for _, field := range []string{verb, m.From, m.To, m.Text} {
		record = append(append(record, ' '), field...)
	}
	return append(record, '\n')
}

// LoadPeerMessages reads the log in a run directory. It treats a missing file as empty, because no verdict depends on
// it.
func LoadPeerMessages(dir string) (PeerMembers, []PeerMessage) {
	if dir == "" {
		return nil, nil
	}
	record, _ := os.ReadFile(filepath.Join(dir, PeerFile))
	return parse(string(record))
}

// parse decodes the text of a log, and skips the lines that it does not understand.
func parse(record string) (members PeerMembers, messages []PeerMessage) {
	members = make(PeerMembers)
	for line := range strings.SplitSeq(record, "\n") {
		fields := strings.SplitN(line, " ", 5)
		if len(fields) == 3 && fields[0] == "member" {
			members[fields[1]] = fields[2]
		}
		if at, err := time.ParseDuration(fields[0] + "s"); err == nil && len(fields) == 5 {
			messages = append(messages, PeerMessage{at, fields[1] == "received", fields[2], fields[3], fields[4]})
		}
	}
	return members, messages
}

// memberID matches the IDs in a log line of etcd-raft. A short ID looks like an index or a term, so it is recognized by
// the words around it.
var memberID = lazy.Compile(`\b([0-9a-f]{8,16})\b` +
	`|(?:(?:INFO|WARN|DEBUG|ERROR|raft\.node): |newRaft )([0-9a-f]+) (?:\[|[a-z]+ )` +
	`|(?:Msg\w+(?: [a-z]+)*?|\]|leadership|messages) (?:from|to|for) ([0-9a-f]+)\b` +
	`|(?:leader|progress of|same node|vote:) ([0-9a-f]+)\b|leader from ([0-9a-f]+) to ([0-9a-f]+)\b`)

// Name replaces the IDs in a log line with the names of their nodes. The caller must have removed the timestamp.
func (m PeerMembers) Name(line string) string {
	if len(m) == 0 {
		return line
	}
	for _, match := range slices.Backward(memberID.FindAllStringSubmatchIndex(line, -1)) {
		for i := len(match) - 2; i > 0; i -= 2 {
			if from, to := match[i], match[i+1]; from >= 0 {
				line = line[:from] + cmp.Or(m[line[from:to]], line[from:to]) + line[to:]
			}
		}
	}
	return line
}
