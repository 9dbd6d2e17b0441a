package bridge

// This file has the services that Maelstrom provides to nodes: the key-value stores lin-kv, seq-kv and
// lww-kv, and the timestamp oracle lin-tso (https://github.com/jepsen-io/maelstrom/blob/main/doc/services.md). A
// node sends requests to a service as to another node.
//
// A service executes each request once, in the order in which the node has sent them. A killed node gets no answers to
// its earlier requests, although they may have been executed.

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"sync"
)

// ServiceNames are the services, as nodes address them.
var ServiceNames = []string{"lin-kv", "seq-kv", "lww-kv", "lin-tso"}

// Error codes of Maelstrom's protocol.
const (
	notSupported       = 10
	malformedRequest   = 12
	noSuchKey          = 20
	preconditionFailed = 22
)

// Services have the state of all services of a run. They can be used concurrently.
type Services struct {
	mu      sync.Mutex
	linear  linear
	ordered *sequential
	lww     *lastWriteWins
	now     int64 // next timestamp of lin-tso
}

// NewServices returns empty services. The seed selects which stale states seq-kv and lww-kv return.
func NewServices(seed uint64) *Services {
	random := rand.New(rand.NewPCG(seed, 0))
	return &Services{linear: make(linear), ordered: newSequential(random), lww: newLastWriteWins(random)}
}

// request is the body of a request to a service.
type request struct {
	Type   string          `json:"type"`
	ID     *int64          `json:"msg_id"`
	Key    json.RawMessage `json:"key"`
	Value  json.RawMessage `json:"value"`
	From   json.RawMessage `json:"from"`
	To     json.RawMessage `json:"to"`
	Create bool            `json:"create_if_not_exists"`
}

// reply is the body of an answer.
type reply struct {
	Type      string          `json:"type"`
	InReplyTo int64           `json:"in_reply_to"`
	Value     json.RawMessage `json:"value,omitempty"`
	Timestamp *int64          `json:"ts,omitempty"`
	Code      int             `json:"code,omitempty"`
	Text      string          `json:"text,omitempty"`
}

func refuse(code int, text string) reply { return reply{Type: "error", Code: code, Text: text} }

// Handle executes a request and returns the answer. The field msg_id is optional in Maelstrom's protocol: a request
// without it is executed too, but its answer is nil, because the node could not tell what it answers.
func (s *Services) Handle(line []byte) []byte {
	var message struct {
		Src  string  `json:"src"`
		Dest string  `json:"dest"`
		Body request `json:"body"`
	}
	err := json.Unmarshal(line, &message)
	answer := refuse(malformedRequest, "the request has a field of a wrong type")
	if err == nil {
		answer = s.execute(message.Src, message.Dest, message.Body)
	}
	if message.Body.ID == nil {
		return nil
	}
	answer.InReplyTo = *message.Body.ID
	// valid JSON is in it
	data, _ := json.Marshal(map[string]any{"src": message.Dest, "dest": message.Src, "body": answer})
	return data
}

func (s *Services) execute(client, service string, r request) reply {
	s.mu.Lock()
	defer s.mu.Unlock()
	if service == "lin-tso" {
		if r.Type != "ts" {
			return refuse(notSupported, "lin-tso only supports ts")
		}
		now := s.now
		s.now++
		return reply{Type: "ts_ok", Timestamp: &now}
	}
	op, problem := parseServiceRequest(r)
	if problem.Type != "" {
		return problem
	}
	switch service {
	case "lin-kv":
		return s.linear.execute(op)
	case "seq-kv":
		return s.ordered.execute(client, op)
	}
	return s.lww.execute(op)
}

// operation is a request to a key-value store. Keys and values are normalised JSON.
type operation struct {
	f               string // read, write or cas
	key             string
	value, expected string
	create          bool // cas creates a missing key
}

// parseServiceRequest returns the operation of a request, or an error for the node. A missing field is null, as in
// Maelstrom: JavaScript, for example, omits the field from of a cas if it is undefined.
func parseServiceRequest(r request) (operation, reply) {
	op := operation{f: r.Type, create: r.Create}
	type field struct {
		name string
		data json.RawMessage
		to   *string
	}
	fields := []field{{"key", r.Key, &op.key}}
	switch r.Type {
	case "read":
	case "write":
		fields = append(fields, field{"value", r.Value, &op.value})
	case "cas":
		fields = append(fields, field{"from", r.From, &op.expected}, field{"to", r.To, &op.value})
	default:
		return op, refuse(notSupported, "a key-value store supports read, write and cas")
	}
	for _, f := range fields {
		if f.data == nil {
			f.data = json.RawMessage("null")
		}
		var err error
		if *f.to, err = Normalise(f.data); err != nil {
			return op, refuse(malformedRequest, "the field "+f.name+" is not JSON")
		}
	}
	return op, reply{}
}

// Normalise returns the same text for equal JSON values: it normalises spaces, escapes and the order of fields.
func Normalise(data []byte) (string, error) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var value any
	if err := decoder.Decode(&value); err != nil {
		return "", err
	}
	text, err := json.Marshal(value)
	return string(text), err
}

// apply returns the answer to an operation on a key with a value, and whether the operation writes op.value.
func (op operation) apply(value string, exists bool) (answer reply, writes bool) {
	switch {
	case op.f == "write":
		return reply{Type: "write_ok"}, true
	case !exists && !(op.f == "cas" && op.create):
		return refuse(noSuchKey, "key does not exist"), false
	case op.f == "read":
		return reply{Type: "read_ok", Value: json.RawMessage(value)}, false
	case exists && value != op.expected:
		return refuse(preconditionFailed, "current value "+value+" is not "+op.expected), false
	}
	return reply{Type: "cas_ok"}, true
}

// linear is lin-kv: the current value of each key.
type linear map[string]string

func (l linear) execute(op operation) reply {
	value, exists := l[op.key]
	answer, writes := op.apply(value, exists)
	if writes {
		l[op.key] = op.value
	}
	return answer
}

// staleStates is how many of the latest states seq-kv returns, as in Maelstrom.
const staleStates = 32

// sequential is seq-kv. All operations have a total order, and each client observes states in this order, but a
// client may observe an earlier state than another one has written.
type sequential struct {
	random *rand.Rand
	latest int            // number of the latest state
	seen   map[string]int // the latest state that each client has observed
	keys   map[string][]version
}

// version is a value from a state on.
type version struct {
	state int
	value string
}

func newSequential(random *rand.Rand) *sequential {
	return &sequential{random: random, seen: make(map[string]int), keys: make(map[string][]version)}
}

// at returns the value of a key in a state.
func (s *sequential) at(key string, state int) (string, bool) {
	for _, v := range slices.Backward(s.keys[key]) {
		if v.state <= state {
			return v.value, true
		}
	}
	return "", false
}

// execute tries the operation on a random state that the client may still observe. If that would change the state,
// it executes the operation on the latest one.
func (s *sequential) execute(client string, op operation) reply {
	oldest := max(s.seen[client], s.latest-staleStates+1)
	state := oldest + s.random.IntN(s.latest-oldest+1)
	value, exists := s.at(op.key, state)
	answer, writes := op.apply(value, exists)
	if writes && !(exists && value == op.value) {
		state = s.latest
		answer, writes = op.apply(s.at(op.key, state))
		if writes {
			s.latest++
			state = s.latest
			s.write(op.key, op.value)
		}
	}
	s.seen[client] = state
	return answer
}

// write adds a version, and removes those that no client can observe anymore.
func (s *sequential) write(key, value string) {
	versions := append(s.keys[key], version{s.latest, value})
	for len(versions) > 1 && versions[1].state <= s.latest-staleStates+1 {
		versions = versions[1:]
	}
	s.keys[key] = versions
}

// replicas is the number of replicas of lww-kv that Maelstrom's documentation states. Its code has two.
const replicas = 5

// lastWriteWins is lww-kv: replicas that answer alone and merge now and then. Of two writes of a key, the one with
// the higher timestamp of a replica's Lamport clock remains.
type lastWriteWins struct {
	random   *rand.Rand
	replicas [replicas]replica
}

type replica struct {
	clock int
	keys  map[string]version // state is the timestamp
}

func newLastWriteWins(random *rand.Rand) *lastWriteWins {
	l := &lastWriteWins{random: random}
	for i := range l.replicas {
		l.replicas[i].keys = make(map[string]version)
	}
	return l
}

// execute merges one random replica into another, and executes the operation on a random one.
func (l *lastWriteWins) execute(op operation) reply {
	l.replicas[l.random.IntN(replicas)].merge(l.replicas[l.random.IntN(replicas)])
	r := &l.replicas[l.random.IntN(replicas)]
	found, exists := r.keys[op.key]
	answer, writes := op.apply(found.value, exists)
	if writes {
		r.keys[op.key] = version{r.clock, op.value}
		r.clock++
	}
	return answer
}

func (r *replica) merge(other replica) {
	r.clock = max(r.clock, other.clock)
	for key, theirs := range other.keys {
		ours, exists := r.keys[key]
		if !exists || theirs.state > ours.state || theirs.state == ours.state && theirs.value > ours.value {
			r.keys[key] = theirs
		}
	}
}
