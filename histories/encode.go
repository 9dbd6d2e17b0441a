package histories

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"
)

// FormatVersion is the version of the history format that this package writes and reads. A reader
// rejects any other version and ignores unknown fields.
const FormatVersion = 1

// Header is the first line of a history file.
type Header struct {
	Run     string    // id of the run
	Started time.Time // wall clock at the run's start; Event.Time counts from there
}

// The encoder appends to a buffer of the caller: at tens of thousands of events per second on two cores, garbage
// collection would compete with the system under test.

func appendHeader(b []byte, h Header) []byte {
	b = append(b, `{"capsize":"history","version":`...)
	b = strconv.AppendInt(b, FormatVersion, 10)
	b = appendString(append(b, `,"run":`...), h.Run)
	b = append(b, `,"started":"`...)
	b = h.Started.AppendFormat(b, time.RFC3339Nano)
	return append(b, '"', '}')
}

// AppendJSON appends e as in a history file, without the newline. Invalid UTF-8 becomes the replacement
// character.
func (e *Event) AppendJSON(b []byte) []byte {
	b = strconv.AppendInt(append(b, `{"index":`...), int64(e.Index), 10)
	b = strconv.AppendInt(append(b, `,"time":`...), int64(e.Time), 10)
	b = append(b, `,"process":`...)
	b = appendProcess(b, e.Process)
	b = append(b, `,"type":"`...)
	b = append(b, e.Type.String()...)
	b = appendString(append(b, `","f":`...), e.F)
	b = appendText(b, `,"key":`, e.Key)
	if e.Process >= 0 || !e.Value.IsNil() {
		b = e.Value.appendJSON(append(b, `,"value":`...))
	}
	if e.Revision != 0 {
		b = strconv.AppendInt(append(b, `,"revision":`...), e.Revision, 10)
	}
	if e.Stale {
		b = append(b, `,"stale":true`...)
	}
	if e.Refused {
		b = append(b, `,"refused":true`...)
	}
	b = appendText(b, `,"node":`, e.Node)
	b = appendText(b, `,"group":`, e.Group)
	b = appendText(b, `,"error":`, e.Error)
	if e.Attempts != 0 {
		b = strconv.AppendInt(append(b, `,"attempts":`...), int64(e.Attempts), 10)
	}
	if e.Final {
		b = append(b, `,"final":true`...)
	}
	if e.Cut {
		b = append(b, `,"cut":true`...)
	}
	if e.Harness {
		b = append(b, `,"harness":true`...)
	}
	b = appendNumber(b, `,"unmatched":`, uint64(e.Unmatched))
	if e.Earlier != nil {
		b = appendAttempts(append(b, `,"earlier":`...), *e.Earlier)
	}
	if e.Fault != nil {
		b = e.Fault.appendJSON(append(b, `,"fault":`...))
	}
	if e.Status != nil {
		b = e.Status.appendJSON(append(b, `,"status":`...))
	}
	if e.State != nil {
		b = e.State.appendJSON(append(b, `,"state":`...))
	}
	if e.Clock != nil {
		b = strconv.AppendInt(append(b, `,"clock":{"offset":`...), int64(e.Clock.Offset), 10)
		b = strconv.AppendInt(append(b, `,"within":`...), int64(e.Clock.Within), 10)
		b = append(b, '}')
	}
	if e.Exit != nil {
		b = strconv.AppendInt(append(b, `,"exit":{"code":`...), int64(e.Exit.Code), 10)
		b = appendText(b, `,"signal":`, e.Exit.Signal)
		b = appendTexts(b, `,"tail":`, e.Exit.Tail)
		b = append(appendText(b, `,"excuse":`, e.Exit.Excuse), '}')
	}
	if e.Since != 0 {
		b = strconv.AppendInt(append(b, `,"since":`...), int64(e.Since), 10)
	}
	return append(b, '}')
}

// MarshalJSON writes e as in a history file.
func (e Event) MarshalJSON() ([]byte, error) {
	if _, err := e.Type.MarshalText(); err != nil {
		return nil, err
	}
	return e.AppendJSON(nil), nil
}

func appendAttempts(b []byte, attempts []Attempt) []byte {
	b = append(b, '[')
	for i, a := range attempts {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendString(append(b, `{"node":`...), a.Node)
		b = appendString(append(b, `,"kind":`...), string(a.Kind))
		b = appendText(b, `,"error":`, a.Error)
		b = appendNumber(b, `,"unmatched":`, uint64(a.Unmatched))
		b = append(b, '}')
	}
	return append(b, ']')
}

func (f *Fault) appendJSON(b []byte) []byte {
	b = strconv.AppendInt(append(b, `{"id":`...), int64(f.ID), 10)
	b = appendString(append(b, `,"name":`...), f.Name)
	b = appendString(append(b, `,"phase":`...), string(f.Phase))
	b = appendNumber(b, `,"took":`, uint64(max(0, f.Took)))
	b = appendText(b, `,"target":`, f.Target)
	b = appendTexts(b, `,"nodes":`, f.Nodes)
	b = appendText(b, `,"detail":`, f.Detail)
	b = appendTexts(b, `,"proof":`, f.Proof)
	b = appendTexts(b, `,"cut":`, f.Cut)
	if len(f.Params) > 0 {
		b = appendMap(append(b, `,"params":`...), f.Params)
	}
	b = appendText(b, `,"leader":`, f.Leader)
	b = appendText(b, `,"group":`, f.Group)
	b = appendText(b, `,"side":`, f.Side)
	b = appendText(b, `,"beyond":`, f.Beyond)
	if f.LosesData {
		b = append(b, `,"losesData":true`...)
	}
	if f.MayEnd {
		b = append(b, `,"mayEnd":true`...)
	}
	b = appendText(b, `,"drawn":`, f.Drawn)
	b = appendTexts(b, `,"beside":`, f.Beside)
	if f.Late {
		b = append(b, `,"late":true`...)
	}
	if f.NoEffect {
		b = append(b, `,"noEffect":true`...)
	}
	b = appendText(b, `,"hung":`, f.Hung)
	if f.Stalled {
		b = append(b, `,"stalled":true`...)
	}
	b = appendTexts(b, `,"pending":`, f.Pending)
	if len(f.Storage) > 0 {
		storage, _ := json.Marshal(f.Storage) // it has only strings and booleans
		b = append(append(b, `,"storage":`...), storage...)
	}
	return append(b, '}')
}

func (s *Status) appendJSON(b []byte) []byte {
	b = s.appendFields(append(b, '{'))
	if s.Groups != nil {
		b = append(b, `,"groups":[`...)
		for i, g := range *s.Groups {
			b = append(b, ",{"[1-min(i, 1):]...)
			b = g.appendFields(append(appendString(append(b, `"group":`...), g.Group), ','))
			b = append(appendTexts(b, `,"members":`, g.Members), '}')
		}
		b = append(b, ']')
	}
	return append(b, '}')
}

func (s *Status) appendFields(b []byte) []byte {
	b = strconv.AppendBool(append(b, `"up":`...), s.Up)
	b = appendNumber(b, `,"id":`, s.ID)
	b = appendNumber(b, `,"term":`, s.Term)
	b = appendText(b, `,"role":`, s.Role)
	b = appendText(b, `,"leader":`, s.Leader)
	b = appendNumber(b, `,"commit":`, s.Commit)
	b = appendNumber(b, `,"applied":`, s.Applied)
	b = appendNumber(b, `,"last":`, s.Last)
	b = appendNumber(b, `,"snapshot":`, s.Snapshot)
	if s.Loose {
		b = append(b, `,"loose":true`...)
	}
	if s.AppliedTerm {
		b = append(b, `,"appliedTerm":true`...)
	}
	return appendNumber(b, `,"generation":`, s.Generation)
}

func (s *State) appendJSON(b []byte) []byte {
	b = strconv.AppendUint(append(b, `{"at":`...), s.At, 10)
	b = appendMap(append(b, `,"parts":`...), s.Parts)
	if len(s.Groups) > 0 {
		b = append(b, `,"groups":`...)
		for i, name := range slices.SortedFunc(maps.Keys(s.Groups), CompareGroups) {
			b = new(s.Groups[name]).appendJSON(append(appendString(append(b, "{,"[min(i, 1)]), name), ':'))
		}
		b = append(b, '}')
	}
	return append(b, '}')
}

func appendMap(b []byte, m map[string]string) []byte {
	b = append(b, '{')
	for i, name := range slices.Sorted(maps.Keys(m)) {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendString(append(appendString(b, name), ':'), m[name])
	}
	return append(b, '}')
}

func appendProcess(b []byte, process int) []byte {
	switch process {
	case Nemesis:
		return append(b, `"nemesis"`...)
	case Observer:
		return append(b, `"observer"`...)
	default:
		return strconv.AppendInt(b, int64(process), 10)
	}
}

func appendNumber(b []byte, name string, n uint64) []byte {
	if n == 0 {
		return b
	}
	return strconv.AppendUint(append(b, name...), n, 10)
}

func appendText(b []byte, name, s string) []byte {
	if s == "" {
		return b
	}
	return appendString(append(b, name...), s)
}

func appendTexts(b []byte, name string, list []string) []byte {
	if len(list) == 0 {
		return b
	}
	b = append(b, name...)
	for i, s := range list {
		b = append(b, "[,"[min(i, 1)])
		b = appendString(b, s)
	}
	return append(b, ']')
}

// appendString appends s as a JSON string (RFC 8259, section 7).
func appendString(b []byte, s string) []byte {
	const digits = "0123456789abcdef"
	b = append(b, '"')
	start := 0
	for i := 0; i < len(s); {
		c := s[i]
		switch {
		case c >= utf8.RuneSelf:
			r, size := utf8.DecodeRuneInString(s[i:])
			if r == utf8.RuneError && size == 1 {
				b = append(append(b, s[start:i]...), "\ufffd"...)
				start = i + size
			}
			i += size
			continue
		case c == '"' || c == '\\':
			b = append(append(b, s[start:i]...), '\\', c)
		case c == '\n':
			b = append(append(b, s[start:i]...), '\\', 'n')
		case c < ' ':
			b = append(append(b, s[start:i]...), '\\', 'u', '0', '0', digits[c>>4], digits[c&0xf])
		default:
			i++
			continue
		}
		i++
		start = i
	}
	return append(append(b, s[start:]...), '"')
}
