package invariants

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Kind is the kind of an event: the ev field of a trace line.
type Kind uint8

const (
	Other Kind = iota // an unknown kind; only its sequence number is checked
	Boot
	Term
	VotePersist
	Campaign
	VoteSend
	Leader
	StepDown
	Append
	ConfAppend
	Truncate
	Persist
	AckSend
	Commit
	Apply
	ConfApply
	SnapTake
	SnapInstall
	Compact
	Progress
	ReadConfirm
	ReadStart
	ReadIndex
	ReadServe
	PreVoteSend // for reports; no invariant needs it
	ConfUse     // instead of ConfApply, for a configuration that is not tied to an applied entry
)

var kindNames = [...]string{
	"other", "boot", "term", "votePersist", "campaign", "voteSend", "leader", "stepDown", "append", "confAppend",
	"truncate", "persist", "ackSend", "commit", "apply", "confApply", "snapTake", "snapInstall", "compact",
	"progress", "readConfirm", "readStart", "readIndex", "readServe", "preVoteSend", "confUse",
}

// String returns the value of the ev field.
func (k Kind) String() string { return kindNames[k] }

// MarshalText writes the value of the ev field.
func (k Kind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText reads any value; an unknown one is [Other].
func (k *Kind) UnmarshalText(text []byte) error {
	*k = Kind(max(slices.Index(kindNames[:], string(text)), int(Other)))
	return nil
}

// Hash is the hash of a log up to an entry, or of a state. The empty log's is 0.
type Hash uint64

const hashDigits = 16

// MarshalText writes 16 hexadecimal digits.
func (h Hash) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%016x", uint64(h)), nil }

// UnmarshalText reads 16 hexadecimal digits.
func (h *Hash) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	if err != nil || len(text) != hashDigits {
		return fmt.Errorf("%q is not a hash of %d hexadecimal digits", text, hashDigits)
	}
	*h = Hash(n)
	return nil
}

// Position is the position of an entry in a log. Positions are ordered as Raft compares logs (Raft paper
// 5.4.1): first by term.
type Position struct {
	Term  uint64 `json:"t"`
	Index uint64 `json:"i"`
}

// Before reports whether a log that ends at p is less up to date than one that ends at q.
func (p Position) Before(q Position) bool {
	return p.Term < q.Term || p.Term == q.Term && p.Index < q.Index
}

// Event is one line of a trace; the JSON names are those of the line. The relevant fields depend on
// Kind; the others are zero.
type Event struct {
	Seq         uint64 `json:"seq"`  // from 1 in each incarnation, without gaps
	Time        int64  `json:"time"` // of the host's clock, Unix nanoseconds
	Incarnation uint64 `json:"inc"`  // 1 at the node's first start, one more at each start
	Node        string `json:"node"`
	Owner       string `json:"owner,omitempty"` // of the trace, if it was read with [Read]
	Kind        Kind   `json:"ev"`
	// Group is the Raft group, if a node has several. Each group on a node counts Seq and Incarnation on its own.
	Group string `json:"group,omitempty"`

	Term      uint64   `json:"t,omitempty"` // of the node, or of the entry in the line
	Index     uint64   `json:"i,omitempty"`
	From      uint64   `json:"from,omitempty"`
	Hash      Hash     `json:"h,omitempty"`
	Digest    Hash     `json:"digest,omitempty"` // 0: not reported
	Last      uint64   `json:"last,omitempty"`
	LastTerm  uint64   `json:"lastTerm,omitempty"`
	SnapIndex uint64   `json:"snapIdx,omitempty"`
	SnapTerm  uint64   `json:"snapTerm,omitempty"`
	UpTo      uint64   `json:"uptoIdx,omitempty"`
	UpToTerm  uint64   `json:"uptoTerm,omitempty"`
	Commit    uint64   `json:"commit,omitempty"`
	Applied   uint64   `json:"applied,omitempty"`
	Vote      string   `json:"vote,omitempty"` // "": none
	Candidate string   `json:"cand,omitempty"`
	To        string   `json:"to,omitempty"`
	Granted   bool     `json:"granted,omitempty"`
	CandLast  Position `json:"candLast,omitzero"` // zero: unknown
	Role      string   `json:"role,omitempty"`
	Conf      *Conf    `json:"conf,omitempty"` // nil: not reported
	Old       *Conf    `json:"old,omitempty"`
	New       *Conf    `json:"new,omitempty"`
	Logged    *Conf    `json:"logged,omitempty"` // what Conf should be, according to the node's log or snapshot
	Voters    []string `json:"voters,omitempty"`
	ID        uint64   `json:"id,omitempty"`
	Peer      string   `json:"peer,omitempty"`
	Match     uint64   `json:"match,omitempty"`
	Next      uint64   `json:"next,omitempty"`
}

func (e *Event) owner() string { return cmp.Or(e.Owner, e.Node) }

// String returns the event's source and its own fields as in the line:
//
//	n1/2:17 commit i=4 role="leader" t=3
func (e Event) String() string {
	source := fmt.Sprintf("%s/%d:%d %s", e.Node, e.Incarnation, e.Seq, e.Kind)
	line, err := json.Marshal(e)
	var fields map[string]json.RawMessage
	if err != nil || json.Unmarshal(line, &fields) != nil {
		return source
	}
	for _, common := range [...]string{"seq", "time", "inc", "node", "ev"} {
		delete(fields, common)
	}
	var words []string
	for name, value := range fields {
		words = append(words, name+"="+string(value))
	}
	slices.Sort(words)
	return strings.Join(append([]string{source}, words...), " ")
}

// Decode reads a line. It ignores unknown fields, and an unknown ev gives the [Kind] Other, so traces
// may contain more than is checked. An error names the byte of a syntax error or the missing field. The
// event does not refer to line.
func Decode(line []byte) (Event, error) {
	var e Event
	if !e.decodeFlat(line) {
		var other Event // package json moves it to the heap
		if err := json.Unmarshal(line, &other); err != nil {
			return Event{}, fmt.Errorf("decode event%s: %w", offset(err), err)
		}
		e = other
	}
	if missing := e.missing(); missing != "" {
		return Event{}, fmt.Errorf("decode event: %s without %s: %s", e.Kind, missing, excerpt(line))
	}
	for _, conf := range [...]*Conf{e.Conf, e.Old, e.New, e.Logged} {
		if conf != nil {
			conf.sort()
		}
	}
	return e, nil
}

func offset(err error) string {
	var syntax *json.SyntaxError
	var mismatch *json.UnmarshalTypeError
	switch {
	case errors.As(err, &syntax):
		return fmt.Sprintf(" at byte %d", syntax.Offset)
	case errors.As(err, &mismatch):
		return fmt.Sprintf(" at byte %d", mismatch.Offset)
	}
	return ""
}

const excerptBytes = 80

func excerpt(line []byte) string {
	line = bytes.TrimSpace(line)
	return fmt.Sprintf("%.*s", excerptBytes, line)
}

// missing returns the name of a required field that the event lacks; "" if it has them all. Fields that
// may be 0 cannot be distinguished from missing ones.
func (e *Event) missing() string {
	switch {
	case e.Node == "":
		return "node"
	case e.Incarnation == 0:
		return "inc"
	case e.Seq == 0:
		return "seq"
	}
	var term, index, hash bool
	switch e.Kind {
	case Term, VotePersist, Campaign, VoteSend, Leader, StepDown, Progress, ReadConfirm:
		term = true
	case Append, Apply, SnapTake, SnapInstall:
		term, index, hash = true, true, true
	case AckSend, Commit:
		term, index = true, true
	case ConfAppend, ConfApply, Compact:
		index = true
	}
	switch {
	case term && e.Term == 0:
		return "t"
	case index && e.Index == 0:
		return "i"
	case hash && e.Hash == 0:
		return "h"
	case e.Kind == Truncate && e.From == 0:
		return "from"
	case (e.Kind == VoteSend || e.Kind == AckSend || e.Kind == ReadConfirm) && e.To == "":
		return "to"
	case e.Kind == VotePersist && e.Candidate == "":
		return "cand"
	case e.Kind == Progress && e.Peer == "":
		return "peer"
	case e.Kind == Commit && e.Role == "":
		return "role"
	case (e.Kind == ConfApply || e.Kind == ConfUse) && e.Conf == nil:
		return "conf"
	}
	return ""
}

// NodeName returns the node in whose trace the event is, without its incarnation.
func (e *Event) NodeName() string {
	node, _, _ := strings.Cut(e.Node, "#")
	return cmp.Or(e.Owner, node)
}
