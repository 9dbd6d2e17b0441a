package invariants

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/usertext"
	"github.com/capsize-raft/capsize/internal/checkers/tracefile"
)

// tlaLine is a TracingEvent of etcd-raft (state_trace.go). Its state is the one in memory.
type tlaLine struct {
	Name  string `json:"name"`
	Node  tlaID  `json:"nid"`
	State struct {
		Term   uint64 `json:"term"`
		Vote   tlaID  `json:"vote"`
		Commit uint64 `json:"commit"`
	} `json:"state"`
	Role    string     `json:"role"`
	Last    uint64     `json:"log"`
	Conf    [2][]tlaID `json:"conf"` // incoming and outgoing voters
	Message struct {
		Type    string `json:"type"`
		Term    uint64 `json:"term"`
		From    tlaID  `json:"from"`
		To      tlaID  `json:"to"`
		LogTerm uint64 `json:"logTerm"`
		Index   uint64 `json:"index"`
		Commit  uint64 `json:"commit"`
		Reject  bool   `json:"reject"`
	} `json:"msg"`

	time int64 // Unix nanoseconds; 0: the logger adds none
}

// tlaID is the ID of a member; 0 is none.
type tlaID uint64

// UnmarshalText reads a decimal number.
func (i *tlaID) UnmarshalText(text []byte) error {
	number, err := strconv.ParseUint(string(text), 10, 64)
	*i = tlaID(number)
	return err
}

// String returns the member as [Read] names it.
func (i tlaID) String() string {
	if i == 0 {
		return ""
	}
	return "#" + strconv.FormatUint(uint64(i), 10)
}

// decodeTLA reads a line that is an event, or has one in the field "event". It returns nil for other lines of the
// same logger.
func decodeTLA(text []byte) (*tlaLine, error) {
	if !bytes.Contains(text, []byte(`"nid"`)) || !bytes.Contains(text, []byte(`"conf"`)) {
		return nil, nil
	}
	text, err := usertext.Decode(text)
	if err != nil {
		return nil, err
	}
	var outer struct {
		Event    json.RawMessage
		TS, Time any
	}
	if err := json.Unmarshal(text, &outer); err != nil {
		// A restarted node appends its first event to the partial line of the killed process.
		start := bytes.LastIndex(text, []byte(`{"name":"InitState"`))
		if start <= 0 || json.NewDecoder(bytes.NewReader(text[start:])).Decode(&outer.Event) != nil {
			return nil, fmt.Errorf("decode event of etcd-raft%s: want a line of JSON: %w", offset(err), err)
		}
	}
	if outer.Event != nil {
		text = outer.Event
	}
	l := &tlaLine{time: max(unixNano(outer.TS), unixNano(outer.Time))}
	if err := json.Unmarshal(text, l); err != nil {
		return nil, fmt.Errorf(`decode event of etcd-raft, alone or in the field "event": %w`, err)
	}
	if l.Name == "" || l.Node == 0 || l.Role == "" {
		return nil, fmt.Errorf(`decode event of etcd-raft: want name, nid and role, alone or in the field "event": %s`,
			excerpt(text))
	}
	return l, nil
}

// unixNano reads a timestamp of zap or log/slog; 0 for any other value.
func unixNano(stamp any) int64 {
	switch stamp := stamp.(type) {
	case float64: // seconds since 1970, or a smaller unit
		for unit := 1e9; unit >= 1; unit /= 1000 {
			if stamp > 0 && stamp*unit < 9e18 {
				return int64(stamp * unit)
			}
		}
	case string:
		for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700"} {
			if at, err := time.Parse(layout, stamp); err == nil {
				return at.UnixNano()
			}
		}
	}
	return 0
}

// DecodeTLA returns what a single line of a trace of etcd-raft reports, and whether the line is an event of that
// format. The event has no sequence number: it is for display, not for a [Checker].
func DecodeTLA(line []byte) (Event, bool) {
	l, _ := decodeTLA(line) // an invalid line is no event
	if l == nil {
		return Event{}, false
	}
	e := Event{Node: l.Node.String(), Time: l.time, Term: l.State.Term}
	switch p, promises := l.promise(); {
	case l.Name == "BecomeFollower":
		e.Kind = Term
	case l.Name == "BecomeCandidate":
		e.Kind = Campaign
	case l.Name == "BecomeLeader":
		e.Kind = Leader
	case l.Name == "Commit":
		e.Kind, e.Index, e.Role = Commit, l.State.Commit, "leader"
	case l.Name == "SendRequestVoteResponse":
		e.Kind, e.To, e.Granted = VoteSend, p.to.String(), promises
	case l.Name == "SendAppendEntriesResponse" && promises && p.to != p.from:
		e.Kind, e.To, e.Index = AckSend, p.to.String(), p.index
	}
	return e, true
}

// IsTLA reports whether the beginning of one of the traces, by node, has an event of etcd-raft.
func IsTLA(ctx context.Context, traces map[string]string) bool {
	for _, path := range traces {
		file, err := tracefile.Open(ctx, path)
		if err != nil {
			continue // the reader of the trace reports the error
		}
		found := hasTLAWords(io.LimitReader(file, maxLine))
		_ = file.Close() // only read
		if found {
			return true
		}
	}
	return false
}

// hasTLAWords reports whether a text has the words with which each trace of etcd-raft begins.
func hasTLAWords(text io.Reader) bool {
	var hasID, hasState bool
	for lines := files.NewLineReader(text, maxLine); ; {
		line, err := lines.Next()
		if !hasID && isOwnEvent(line) {
			return false // a trace has only one format
		}
		hasID = hasID || bytes.Contains(line, []byte(`"nid"`))
		hasState = hasState || bytes.Contains(line, []byte(`"StateFollower"`))
		if hasID && hasState || err != nil { // the reader of the trace reports the error
			return hasID && hasState
		}
	}
}

// isOwnEvent reports whether a line is a known event of Capsize's own format.
func isOwnEvent(line []byte) bool {
	e, err := Decode(line)
	return err == nil && e.Kind != Other
}

// readTLA calls yield with every event of a trace, until the first error. It skips an incomplete last line.
func readTLA(ctx context.Context, path string, yield func(*tlaLine) error) error {
	file, err := tracefile.Open(ctx, path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // only read
	lines := files.NewLineReader(file, maxLine)
	for number := 1; ; number++ {
		var l *tlaLine
		text, err := lines.Next()
		if errors.Is(err, io.EOF) && !json.Valid(text) {
			return nil
		}
		if err == nil || errors.Is(err, io.EOF) {
			l, err = decodeTLA(text)
		}
		if l != nil {
			err = yield(l)
		}
		if err != nil {
			return fmt.Errorf("trace %s:%d: %w", path, number, err)
		}
	}
}
