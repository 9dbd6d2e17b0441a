package agent

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// Bounds of requests, far above what a controller sends.
const (
	maxLine  = 1 << 20 // bytes of a request
	maxPeers = 256
	maxPairs = (maxPeers + 1) * (maxPeers + 1) // clients are one more
	maxPorts = 16
	maxName  = 64 // bytes of the name of a node or a process
	maxLease = 10 * time.Minute
	minLease = 50 * time.Millisecond
)

// line is a request as it is sent.
type line struct {
	ID   uint64          `json:"id"`
	Do   string          `json:"do"` // the name of the message's type
	With json.RawMessage `json:"with"`
}

// EncodeRequest returns the line of a [Request].
func EncodeRequest(id uint64, message any) ([]byte, error) {
	with, err := json.Marshal(message)
	if err != nil {
		return nil, err
	}
	request, err := json.Marshal(line{id, nameOf(reflect.TypeOf(message)), with})
	return append(request, '\n'), err
}

func nameOf(message reflect.Type) string {
	return strings.ToLower(message.Name()[:1]) + message.Name()[1:]
}

// request is a decoded [Request].
type request struct {
	id      uint64
	message any // a Hello, Start …
	handle  func(*agent) (answer any, err error)
}

// decodeRequest decodes a line. It accepts only messages without unknown fields, and within all bounds. If only the
// message is invalid, the returned request has the ID for the answer.
func decodeRequest(text []byte) (request, error) {
	var l line
	if err := json.Unmarshal(text, &l); err != nil {
		return request{}, fmt.Errorf("decode request: %w", err)
	}
	if l.ID == 0 {
		return request{}, errors.New("decode request: id 0 is for notices; want 1 or more")
	}
	if err := l.checkVersion(); err != nil {
		return request{id: l.ID}, err
	}
	kind := kinds[l.Do]
	if kind == nil {
		return request{id: l.ID}, fmt.Errorf("decode request: unknown request %q: install the agent of the same build", l.Do)
	}
	r, err := kind.decode(l)
	if err != nil {
		return request{id: l.ID}, fmt.Errorf("decode request: %w", err)
	}
	return r, nil
}

// checkVersion rejects the [Hello] of another version. It looks at no other field, because those may differ too.
func (l line) checkVersion() error {
	var hello struct {
		Version int `json:"version"`
	}
	if l.Do != nameOf(reflect.TypeFor[Hello]()) || json.Unmarshal(l.With, &hello) != nil || hello.Version == Version {
		return nil
	}
	return fmt.Errorf("the controller has version %d of the protocol, this agent version %d: "+
		"install the agent of the same build", hello.Version, Version)
}

// decoder is a [kind] of any types.
type decoder interface {
	name() string
	decode(l line) (request, error)
}

// kind is a type of requests, with the type of its answer.
type kind[R Request[A], A any] struct{}

func (kind[R, A]) name() string { return nameOf(reflect.TypeFor[R]()) }

func (kind[R, A]) decode(l line) (request, error) {
	var message R
	decoder := json.NewDecoder(bytes.NewReader(l.With))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(&message)
	if bounded, ok := any(&message).(interface{ validate() error }); ok && err == nil {
		err = bounded.validate()
	}
	return request{l.ID, message, func(a *agent) (any, error) { return message.handle(a, l.ID) }}, err
}

func (s *Signal) validate() error { return validateName("process", s.Process) }

func (r *Running) validate() error { return validateName("process", r.Process) }

func (s *Serving) validate() error { return validateName("process", s.Process) }

func (c *LogCut) validate() error { return validateName("process", c.Process) }

func (d *Aside) validate() error { return validateName("process", d.Process) }

func (b *Block) validate() error {
	if len(b.Pairs) > maxPairs {
		return fmt.Errorf("block: %d pairs, want at most %d", len(b.Pairs), maxPairs)
	}
	return nil
}

func (h *Hello) validate() error {
	if err := validateName("node", h.Node); err != nil {
		return err
	}
	if h.Lease < minLease || h.Lease > maxLease {
		return fmt.Errorf("hello: lease %s, want %s to %s", h.Lease, minLease, maxLease)
	}
	if len(h.Peers) > maxPeers || len(h.Links) > maxPeers {
		return fmt.Errorf("hello: %d peers and %d links, want at most %d", len(h.Peers), len(h.Links), maxPeers)
	}
	for name := range h.Peers {
		if err := validateName("peer", name); err != nil {
			return err
		}
	}
	if _, taken := h.Peers[clusters.Client]; taken || h.Node == clusters.Client {
		return fmt.Errorf("hello: the node name %q is reserved for the checker's clients", clusters.Client)
	}
	if len(h.ClientPorts) > maxPorts {
		return fmt.Errorf("hello: %d client ports, want at most %d", len(h.ClientPorts), maxPorts)
	}
	for _, port := range h.ClientPorts {
		if port < 1 || port > 65535 {
			return fmt.Errorf("hello: client port %d, want 1 to 65535", port)
		}
	}
	for _, l := range h.Links {
		if l.To != h.Node {
			return fmt.Errorf("hello: the link %s to %s does not belong to %s", l.From, l.To, h.Node)
		}
	}
	return nil
}

func (s *Start) validate() error {
	if err := validateName("process", s.Process.Name); err != nil {
		return err
	}
	if len(s.Process.Argv) == 0 || s.Process.Argv[0] == "" {
		return fmt.Errorf("start %s: argv is empty", s.Process.Name)
	}
	if s.Process.Log == "" || s.Process.Dir == "" {
		return fmt.Errorf("start %s: log or dir is missing", s.Process.Name)
	}
	if _, known := stopSignals[s.Process.Stop.Signal]; !known {
		return fmt.Errorf("start %s: invalid stop signal %q: want TERM, INT, QUIT, HUP, USR1 or USR2",
			s.Process.Name, s.Process.Stop.Signal)
	}
	return nil
}

func (r *Run) validate() error {
	if err := validateName("process", r.Process); err != nil {
		return err
	}
	if len(r.Argv) == 0 || r.Argv[0] == "" {
		return errors.New("run: argv is empty")
	}
	if r.Limit <= 0 || r.Limit > MaxLongRun {
		return fmt.Errorf("run %s: limit %s, want more than 0 and at most %s", r.Argv[0], r.Limit, MaxLongRun)
	}
	return nil
}

func (s *Shape) validate() error {
	if len(s.Pairs) > maxPairs {
		return fmt.Errorf("shape: %d pairs, want at most %d", len(s.Pairs), maxPairs)
	}
	seen := make(map[faultspec.Pair]bool, len(s.Pairs))
	for _, pair := range s.Pairs {
		if seen[pair.Pair] {
			return fmt.Errorf("shape: duplicate pair %s to %s", pair.From, pair.To)
		}
		seen[pair.Pair] = true
		if err := pair.Shape.Validate(); err != nil {
			return fmt.Errorf("shape %s to %s: %w", pair.From, pair.To, err)
		}
	}
	return nil
}

func validateName(what, name string) error {
	if name == "" || len(name) > maxName {
		return fmt.Errorf("%s name %q: want 1 to %d bytes", what, name, maxName)
	}
	return nil
}
