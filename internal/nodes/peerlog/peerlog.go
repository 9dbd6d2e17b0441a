// Package peerlog is the record of the messages between the nodes of an observed Raft library. It is a text file in
// the run directory, with the times and the names of the report, so that people can search it:
//
//	member 2 n2
//	1.652000 sent n1 n2 MsgApp term=2 index=7
//	1.653000 received n1 n2 MsgApp term=2 index=7
package peerlog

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

// File is the name of the record.
const File = "messages.txt"

// Message is a message that a node has sent or received.
type Message struct {
	At         time.Duration
	IsReceived bool
	From, To   string
	Text       string // on one line
}

// Members has the names of the nodes, by the IDs with which the library logs them.
type Members map[string]string

// Append appends the lines of the members, which begin a record.
func (m Members) Append(record []byte) []byte {
	for _, id := range slices.Sorted(maps.Keys(m)) {
		record = fmt.Appendf(record, "member %s %s\n", id, m[id])
	}
	return record
}

// Append appends the line of a message. It avoids package fmt, because each test of a search has thousands.
func (m Message) Append(record []byte) []byte {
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

// Load reads the record in a run directory. No verdict depends on it, so a missing one is empty.
func Load(dir string) (Members, []Message) {
	if dir == "" {
		return nil, nil
	}
	record, _ := os.ReadFile(filepath.Join(dir, File))
	return parse(string(record))
}

// parse skips the lines that it does not understand.
func parse(record string) (members Members, messages []Message) {
	members = make(Members)
	for line := range strings.SplitSeq(record, "\n") {
		fields := strings.SplitN(line, " ", 5)
		if len(fields) == 3 && fields[0] == "member" {
			members[fields[1]] = fields[2]
		}
		if at, err := time.ParseDuration(fields[0] + "s"); err == nil && len(fields) == 5 {
			messages = append(messages, Message{at, fields[1] == "received", fields[2], fields[3], fields[4]})
		}
	}
	return members, messages
}

// memberID matches the places at which etcd-raft logs an ID. A short one looks like an index or a term, so the words
// around it decide.
var memberID = lazy.Compile(`\b([0-9a-f]{8,16})\b` +
	`|(?:(?:INFO|WARN|DEBUG|ERROR|raft\.node): |newRaft )([0-9a-f]+) (?:\[|[a-z]+ )` +
	`|(?:Msg\w+(?: [a-z]+)*?|\]|leadership|messages) (?:from|to|for) ([0-9a-f]+)\b` +
	`|(?:leader|progress of|same node|vote:) ([0-9a-f]+)\b|leader from ([0-9a-f]+) to ([0-9a-f]+)\b`)

// Name replaces the IDs in a line of a log, which has no timestamp, by the names of their nodes.
func (m Members) Name(line string) string {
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
