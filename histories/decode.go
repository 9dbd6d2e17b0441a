package histories

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// decoder reads the lines of one history. A line in the form that [Event.AppendJSON] writes has its own
// parser, any other equivalent JSON goes through encoding/json: the reader must keep up with checkers
// that take less than 100 ns per event.
type decoder struct {
	texts  texts
	memory valueMemory
	list   []int64 // of the last list of integers
	steps  []Micro // of the last transaction
	line   []byte  // the last line without its spaces
	// unknown has the first names of fields that an event does not have.
	unknown []string
}

func newDecoder() *decoder { return new(decoder) }

// event reads one line. Later calls do not overwrite what e points to.
func (d *decoder) event(line []byte, e *Event) error {
	if d.canonical(line, e) {
		return nil
	}
	if depth := d.compact(line); depth > maxDepth {
		return fmt.Errorf("more than %d values are nested", maxDepth)
	}
	if d.canonical(d.line, e) {
		return nil
	}
	unknown, err := decodeEvent(line, e)
	for _, name := range unknown {
		if len(d.unknown) < maxUnknown && !slices.Contains(d.unknown, name) {
			d.unknown = append(d.unknown, name)
		}
	}
	return err
}

const maxUnknown = 20

// maxDepth bounds the nesting of a line. Events have five levels at most.
const maxDepth = 100

// compact copies a line to d.line without the spaces that other programs write behind commas and colons, and without a
// carriage return at its end. It returns the depth of the line's nesting.
func (d *decoder) compact(line []byte) (deepest int) {
	out, depth, quoted := d.line[:0], 0, false
	line = bytes.TrimSuffix(line, []byte("\r"))
	for i := 0; i < len(line); i++ {
		c := line[i]
		out = append(out, c)
		switch {
		case c == '"':
			quoted = !quoted
		case c == '\\' && i+1 < len(line):
			i++
			out = append(out, line[i])
		case quoted:
		case (c == ',' || c == ':') && i+1 < len(line) && line[i+1] == ' ':
			i++
		case c == '[' || c == '{':
			depth++
			deepest = max(deepest, depth)
		case c == ']' || c == '}':
			depth--
		}
	}
	d.line = out
	return deepest
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (e *Event) UnmarshalJSON(data []byte) error {
	_, err := decodeEvent(data, e)
	return err
}

// withUniqueNames decodes like package json, but refuses a field that occurs twice.
var withUniqueNames = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsontext.AllowDuplicateNames(false))

// decodeEvent reads an event in any form of JSON, and returns the sorted names of the fields that no event has.
func decodeEvent(line []byte, e *Event) (unknown []string, err error) {
	var raw struct {
		Index    *int
		Time     *time.Duration
		Process  *process
		Type     *Type
		F        *string
		Key      string
		Value    Value
		Revision int64
		Stale    bool
		Refused  bool
		Node     string
		Error    string
		Attempts int
		Final    bool
		Cut      bool
		Harness  bool
		Fault    *Fault
		Status   *Status
		State    *State
		Clock    *Clock
		Exit     *Exit
		Since    time.Duration
		Group    string

		Unmatched uint16
		Earlier   *[]Attempt

		Unknown map[string]jsontext.Value `json:",embed"`
	}
	err = jsonv2.Unmarshal(line, &raw, withUniqueNames)
	if errors.As(err, new(*json.SyntaxError)) && json.Valid(line) { // Valid allows a field to occur twice.
		return nil, fmt.Errorf("%w, so one of its values would be ignored: remove one", err)
	}
	if err != nil {
		return nil, err
	}
	for name, missing := range map[string]bool{
		"index": raw.Index == nil, "time": raw.Time == nil, "process": raw.Process == nil,
		"type": raw.Type == nil, "f": raw.F == nil,
	} {
		if missing {
			return nil, fmt.Errorf("the event has no %q", name)
		}
	}
	*e = Event{
		Index: *raw.Index, Time: *raw.Time, Process: int(*raw.Process), Type: *raw.Type, F: *raw.F,
		Key: raw.Key, Value: raw.Value, Revision: raw.Revision, Stale: raw.Stale, Refused: raw.Refused, Node: raw.Node,
		Error: raw.Error, Attempts: raw.Attempts, Cut: raw.Cut, Harness: raw.Harness,
		Final: raw.Final, Fault: raw.Fault, Status: raw.Status, State: raw.State, Clock: raw.Clock, Since: raw.Since,
		Exit: raw.Exit, Group: raw.Group, Unmatched: raw.Unmatched, Earlier: raw.Earlier,
	}
	return slices.Sorted(maps.Keys(raw.Unknown)), nil
}

// process is a process number in JSON: a number from 0, "nemesis" or "observer".
type process int

// MarshalJSON writes the number or the word.
func (p process) MarshalJSON() ([]byte, error) { return appendProcess(nil, int(p)), nil }

// UnmarshalJSON is the inverse of MarshalJSON.
func (p *process) UnmarshalJSON(data []byte) error {
	switch string(data) {
	case `"nemesis"`:
		*p = Nemesis
	case `"observer"`:
		*p = Observer
	default:
		var n int
		if err := json.Unmarshal(data, &n); err != nil || n < 0 {
			return fmt.Errorf(`process %.100s: want a number from 0, "nemesis" or "observer"`, data)
		}
		*p = process(n)
	}
	return nil
}

var errNoHistory = errors.New(`not a Capsize history: its first line is not {"capsize":"history","version":1,…}`)

func decodeHeader(line []byte) (Header, error) {
	var raw struct {
		Capsize string
		Version int
		Run     string
		Started time.Time
	}
	if err := json.Unmarshal(line, &raw); err != nil {
		return Header{}, fmt.Errorf("%w: %w", errNoHistory, err)
	}
	if raw.Capsize != "history" {
		return Header{}, errNoHistory
	}
	if raw.Version != FormatVersion {
		return Header{}, fmt.Errorf("history format version %d: this Capsize reads version %d",
			raw.Version, FormatVersion)
	}
	return Header{Run: raw.Run, Started: raw.Started}, nil
}
