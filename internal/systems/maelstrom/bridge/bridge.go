// Package bridge is the network of a node that speaks Maelstrom's protocol, JSON lines on standard input and
// output: https://github.com/jepsen-io/maelstrom/blob/main/doc/protocol.md. Each node has a [Bridge]. The
// bridge sends init to the node, carries messages between nodes over TCP, with one connection for each
// direction of each pair, and accepts client requests over HTTP.
//
// Messages between two nodes can be lost, as in any network: while there is no connection, and when a queue
// is full. Messages are neither duplicated nor reordered.
package bridge

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/histories/messages"
)

// Options describe the node and its peers.
type Options struct {
	Node   string            // the node's name
	Nodes  []string          // names of all nodes, in the same order on each node
	Peers  map[string]string // host:port at which this node reaches each other node
	Listen string            // host:port for the other nodes
	Client string            // host:port for clients
	IDs    string            // file that keeps message numbers unique when the node restarts; optional
	Record string            // file for the record of the node's messages: see package messages; optional
}

const (
	maxMessageBytes = 16 << 20
	initClient      = "c0" // the client that sends init; clients of a run have higher numbers
	initID          = 1
	bindLimit       = 5 * time.Second // for the bridge of the killed process to release its ports
	maxWarnings     = 20              // about the node's output; further ones are not logged
)

// message has the parts of a message that the bridge needs. Messages are forwarded unchanged, but for their
// number; between nodes the body can be any JSON.
type message struct {
	Src  string          `json:"src"`
	Dest string          `json:"dest"`
	Body json.RawMessage `json:"body"`
}

// body is the body of a request or an answer.
type body struct {
	Type      string `json:"type"`
	ID        *int64 `json:"msg_id"`
	InReplyTo *int64 `json:"in_reply_to"`
	Text      string `json:"text"`
}

// read returns the body, which is empty if the message is neither a request nor an answer.
func (m message) read() (b body) {
	if err := json.Unmarshal(m.Body, &b); err != nil {
		return body{}
	}
	return b
}

// Bridge is the network of one node.
type Bridge struct {
	options  Options
	inbox    *queue // messages to the node
	record   record
	numbers  numbers
	services serviceLink
	links    map[string]*link
	warnings int // logged so far; used only by Run

	mu      sync.Mutex
	waiting map[call]chan []byte
	inbound map[string]*inbound // current connection from each peer
	unready string              // why client requests are rejected; empty if they are accepted

	// invalidAnswer describes the last output that was an answer, but not one of the protocol. It is empty once the
	// node has answered a client.
	invalidAnswer  string
	otherLine      string    // the last output that is neither a message nor an answer; emptied likewise
	firstOtherLine string    // the first such output that is not blank; never emptied
	initialised    time.Time // when the node answered init
}

// call identifies a request whose client waits for the answer.
type call struct {
	client string
	id     int64
}

// New returns a bridge.
func New(options Options) *Bridge {
	b := &Bridge{
		options: options, inbox: newQueue(), links: make(map[string]*link),
		waiting: make(map[call]chan []byte), inbound: make(map[string]*inbound), unready: "the node has not answered init",
		numbers: numbers{
			file: options.IDs, offset: int64(slices.Index(options.Nodes, options.Node)), nodes: int64(len(options.Nodes)),
		},
		services: serviceLink{stream: Stream{life: newLife()}, sent: make(chan struct{}, 1)},
	}
	for node, address := range options.Peers {
		b.links[node] = &link{from: options.Node, to: node, address: address, queue: newQueue()}
	}
	return b
}

// Run serves until the node closes its output, which it does when it exits. Then Run closes the node's input.
func (b *Bridge) Run(input io.WriteCloser, output io.Reader) error {
	peers, err := listen(b.options.Listen)
	if err != nil {
		return err
	}
	clients, err := listen(b.options.Client)
	if err != nil {
		return errors.Join(err, peers.Close())
	}
	b.record.open(b.options.Record)
	b.sendInit()
	ctx, cancel := context.WithCancel(context.Background())
	server := &http.Server{Handler: http.HandlerFunc(b.serve), ReadHeaderTimeout: time.Minute}
	var work sync.WaitGroup
	work.Go(func() { b.inbox.writeTo(ctx, input) })
	work.Go(func() { b.accept(ctx, peers) })
	work.Go(func() { _ = server.Serve(clients) }) // until it is closed
	for _, l := range b.links {
		work.Go(func() { l.run(ctx) })
	}
	err = b.route(output)
	cancel()
	b.record.close()
	for _, end := range []io.Closer{input, peers, server} {
		_ = end.Close() // fails if the node has closed it already
	}
	work.Wait()
	return err
}

// listen binds an address. After a kill the previous bridge may still hold it for a short time.
func listen(address string) (net.Listener, error) {
	for began := time.Now(); ; time.Sleep(5 * time.Millisecond) {
		listener, err := net.Listen("tcp", address)
		if err == nil || time.Since(began) > bindLimit {
			return listener, err
		}
	}
}

// sendInit sends init to the node, before any other message.
func (b *Bridge) sendInit() {
	line, _ := json.Marshal(map[string]any{ // strings and numbers only
		"src": initClient, "dest": b.options.Node,
		"body": map[string]any{"type": "init", "msg_id": initID, "node_id": b.options.Node, "node_ids": b.options.Nodes},
	})
	b.deliver(line)
}

// route reads the node's output and forwards each message to its destination.
func (b *Bridge) route(output io.Reader) error {
	lines := bufio.NewScanner(output)
	lines.Buffer(make([]byte, 64<<10), maxMessageBytes)
	for lines.Scan() {
		line := slices.Clone(lines.Bytes())
		var m message
		if err := json.Unmarshal(line, &m); err != nil || m.Dest == "" {
			b.warn("the node printed a line that is not a message (logs belong on standard error): %.200q", line)
			if bytes.Contains(line, []byte("in_reply_to")) { // a log line does not
				b.setInvalidAnswer("an answer is not a JSON message with the field dest: %.500s", line)
			}
			b.mu.Lock()
			b.otherLine = fmt.Sprintf("%.500s", line)
			b.firstOtherLine = cmp.Or(b.firstOtherLine, strings.TrimSpace(b.otherLine))
			b.mu.Unlock()
			continue
		}
		numbered, number, err := b.numbers.add(line)
		if err != nil {
			return err // it has been read as an object
		}
		b.record.add(messages.Message{Number: number}, m)
		b.send(m, line, numbered, number)
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("read the node's output: %w", err)
	}
	return nil
}

func (b *Bridge) warn(format string, args ...any) {
	if b.warnings++; b.warnings <= maxWarnings {
		log.Printf(format, args...)
	}
}

// send passes a message of the node to its destination. Only nodes get it with its number.
func (b *Bridge) send(m message, line, numbered []byte, number int64) {
	if link := b.links[m.Dest]; link != nil {
		link.queue.put(numbered)
		return
	}
	if m.Dest == b.options.Node {
		b.pass(m, numbered, number)
		return
	}
	if m.Dest == initClient {
		b.receiveInitReply(m)
		return
	}
	if number, err := strconv.Atoi(strings.TrimPrefix(m.Dest, "c")); err == nil && number > 0 &&
		strings.HasPrefix(m.Dest, "c") {
		// A node may answer a client that asked another one.
		if link := b.links[Owner(number, b.options.Nodes)]; link != nil {
			link.queue.put(line)
			return
		}
		b.answer(m, line)
		return
	}
	if slices.Contains(ServiceNames, m.Dest) {
		b.services.send(line)
		return
	}
	b.rejectDestination(m)
}

// Owner returns the node of the client with a number, from 1. Clients are numbered in such a way that each
// bridge knows the destination of an answer.
func Owner(number int, nodes []string) string { return nodes[(number-1)%len(nodes)] }

// deliver passes a message to the node that has no number yet, and reports whether the node's queue had room.
func (b *Bridge) deliver(line []byte) bool {
	var m message
	numbered, number, err := b.numbers.add(line)
	if err == nil {
		err = json.Unmarshal(line, &m)
	}
	if err != nil {
		log.Printf("message to the node lost: %v", err)
		return false
	}
	return b.pass(m, numbered, number)
}

// pass passes a message with a number to the node, and reports whether the node's queue had room.
func (b *Bridge) pass(m message, line []byte, number int64) bool {
	b.record.add(messages.Message{
		Number: number, Received: true, Repeated: b.links[m.Src] != nil || m.Src == b.options.Node,
	}, m)
	return b.inbox.put(line)
}

// receiveInitReply accepts client requests from now on if the node has answered init successfully.
func (b *Bridge) receiveInitReply(m message) {
	b.mu.Lock()
	defer b.mu.Unlock()
	reply := m.read()
	if reply.Type == "init_ok" {
		b.unready, b.initialised = "", time.Now()
		return
	}
	b.unready = fmt.Sprintf("the node answered init with %s: %s", reply.Type, reply.Text)
	log.Print(b.unready)
}

// rejectDestination answers a message to an unknown node.
func (b *Bridge) rejectDestination(m message) {
	why := fmt.Sprintf("unknown node %q", m.Dest)
	b.warn("%s", why)
	request := m.read()
	if request.ID == nil {
		return
	}
	const nodeNotFound = 1
	line, _ := json.Marshal(map[string]any{ // strings and numbers only
		"src": m.Dest, "dest": b.options.Node,
		"body": map[string]any{"type": "error", "in_reply_to": *request.ID, "code": nodeNotFound, "text": why},
	})
	b.deliver(line)
}

// answer passes an answer to the client that waits for it. Late answers are dropped.
func (b *Bridge) answer(m message, line []byte) {
	reply := m.read()
	if reply.InReplyTo == nil {
		b.setInvalidAnswer("an answer has no integer in_reply_to in its body: %.500s", line)
		return
	}
	pending := call{m.Dest, *reply.InReplyTo}
	b.mu.Lock()
	waiter := b.waiting[pending]
	delete(b.waiting, pending)
	if waiter != nil {
		b.invalidAnswer, b.otherLine = "", ""
	}
	b.mu.Unlock()
	if waiter != nil {
		waiter <- line // buffered
	}
}

func (b *Bridge) setInvalidAnswer(format string, line []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.invalidAnswer = fmt.Sprintf(format, line)
}

// Starting is the query of a GET request by a client that knows of no node that has answered. A node that only prints
// other lines for firstAnswerLimit then counts as one that prints them as answers.
const Starting = "starting"

const firstAnswerLimit = 5 * time.Second

// describeOutput returns what is wrong with the node's output; "" if nothing is.
func (b *Bridge) describeOutput(starting bool) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.invalidAnswer == "" && starting && b.otherLine != "" && b.unready == "" &&
		time.Since(b.initialised) > firstAnswerLimit {
		return "instead of an answer it printed a line that is not a message: " + b.otherLine
	}
	return b.invalidAnswer
}

// serve passes a client's message to the node and waits for the answer until the client gives up. Any status
// but 200 means that the node did not receive the message. GET returns the description of an invalid answer.
func (b *Bridge) serve(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodGet {
		_, _ = io.WriteString(w, b.describeOutput(r.URL.Query().Has(Starting))) // fails only if the client has gone
		return
	}
	if r.URL.Path == ServicesPath {
		b.exchangeServices(w, r)
		return
	}
	line, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxMessageBytes))
	var m message
	if err == nil {
		err = json.Unmarshal(line, &m)
	}
	request := m.read()
	if err == nil && (m.Src == "" || m.Dest != b.options.Node || request.ID == nil || slices.Contains(line, '\n')) {
		err = errors.New("want a message on one line, from a client to this node, with a msg_id")
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	waiter, pending := make(chan []byte, 1), call{m.Src, *request.ID}
	b.mu.Lock()
	why := b.unready
	if why == "" {
		b.waiting[pending] = waiter
	}
	b.mu.Unlock()
	defer func() {
		b.mu.Lock()
		delete(b.waiting, pending)
		b.mu.Unlock()
	}()
	if why == "" && !b.deliver(line) {
		why = "the node does not read its input, and the queue is full"
	}
	if why != "" {
		http.Error(w, why, http.StatusServiceUnavailable)
		return
	}
	if answer := await(r.Context(), waiter); answer != nil {
		_, _ = w.Write(answer) // fails only if the client has gone
	}
}

func await(ctx context.Context, waiter <-chan []byte) []byte {
	select {
	case answer := <-waiter:
		return answer
	case <-ctx.Done():
		return nil
	}
}
