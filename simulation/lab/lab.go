// Package lab gives a node of package simulation the surroundings that a Raft has in university labs: an endpoint for
// the remote procedure calls of each peer, and a persister. The example in docs/examples/simulation/lab uses it.
// [Test] tests an unchanged Raft of MIT's course 6.5840, which has its own types for these.
//
// Calls go over the simulated network, and the persister writes to the simulated disk, so all faults apply to them.
package lab

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"reflect"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/simulation"
)

// callTimeout is long, so that requests and replies can arrive after several elections.
const callTimeout = 10 * time.Second

// ClientEnd is the endpoint of one peer.
type ClientEnd struct {
	from *simulation.Node
	to   string
}

// Peers returns the endpoints of all nodes, and the position of the node itself among them.
func Peers(n *simulation.Node) (peers []*ClientEnd, me int) {
	for _, name := range n.Peers {
		peers = append(peers, &ClientEnd{n, name})
	}
	return peers, int(n.ID) - 1
}

// Call calls a method such as "Raft.RequestVote", and reports whether its reply has arrived. If not, the method may
// have run or not. Each call has its own connection, so calls can overtake each other. Call panics if package gob
// cannot encode the arguments, because no retry would help.
func (e *ClientEnd) Call(method string, args, reply any) bool {
	answer, arrived := e.exchange(call{method, encode(args)})
	if arrived {
		decode(answer, reply)
	}
	return arrived
}

// exchange returns the encoded reply to a call, and whether that has arrived.
func (e *ClientEnd) exchange(request call) (answer []byte, arrived bool) {
	conn, err := e.from.DialTimeout(e.to, callTimeout)
	if err != nil {
		return nil, false
	}
	defer func() { _ = conn.Close() }() // it returns nil
	if conn.SetDeadline(time.Now().Add(callTimeout)) != nil {
		return nil, false
	}
	if gob.NewEncoder(conn).Encode(request) != nil || gob.NewDecoder(conn).Decode(&answer) != nil {
		return nil, false
	}
	return answer, true
}

// call is a request on a connection.
type call struct {
	Method string
	Args   []byte
}

// Serve answers calls in the background until the node ends. Each receiver is a pointer to a struct. Its exported
// methods of the form Method(args *Args, reply *Reply) can be called as "Struct.Method". The call of any other name
// panics, because it is a mistake in the program.
func Serve(n *simulation.Node, receivers ...any) {
	methods := make(map[string]reflect.Value)
	for _, receiver := range receivers {
		value := reflect.ValueOf(receiver)
		for i := range value.NumMethod() {
			if method := value.Method(i); method.Type().NumIn() == 2 {
				methods[value.Type().Elem().Name()+"."+value.Type().Method(i).Name] = method
			}
		}
	}
	listener := n.Listen()
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go answer(conn, methods)
		}
	}()
}

func answer(conn net.Conn, methods map[string]reflect.Value) {
	defer func() { _ = conn.Close() }() // it returns nil
	var c call
	if gob.NewDecoder(conn).Decode(&c) != nil {
		return
	}
	method, exists := methods[c.Method]
	if !exists {
		panic(fmt.Sprintf("lab: no receiver of Serve has the method %s(args *Args, reply *Reply)", c.Method))
	}
	args := reflect.New(method.Type().In(0))
	decode(c.Args, args.Interface())
	reply := reflect.New(method.Type().In(1).Elem())
	method.Call([]reflect.Value{args.Elem(), reply})
	_ = gob.NewEncoder(conn).Encode(encode(reply.Interface())) // the caller notices that the reply is missing
}

func encode(value any) []byte {
	var b bytes.Buffer
	must(gob.NewEncoder(&b).Encode(value))
	return b.Bytes()
}

func decode(data []byte, value any) { must(gob.NewDecoder(bytes.NewReader(data)).Decode(value)) }

// must ends the node, because the functions of a lab return no errors.
func must(err error) {
	if err != nil {
		panic("lab: " + err.Error())
	}
}

// Persister keeps the state of a Raft and its snapshot over restarts and power failures. Its methods can be called
// concurrently.
type Persister struct {
	node *simulation.Node

	mu    sync.Mutex
	saved saved
}

// saved is the content of the file.
type saved struct{ State, Snapshot []byte }

const (
	directory = "persister"
	file      = directory + "/saved"
	nextFile  = directory + "/next"
)

// NewPersister returns the persister of a node, with what it has saved before its last start.
func NewPersister(n *simulation.Node) *Persister {
	p := &Persister{node: n}
	must(n.Disk.MkdirAll(directory))
	data, err := n.Disk.ReadFile(file)
	if !errors.Is(err, fs.ErrNotExist) {
		must(err)
		decode(data, &p.saved)
	}
	return p
}

// Save replaces the state and the snapshot together, and returns when they are durable.
func (p *Persister) Save(state, snapshot []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.saved = saved{bytes.Clone(state), bytes.Clone(snapshot)}
	disk := p.node.Disk
	_ = disk.Remove(nextFile) // it exists only after a crash
	next, err := disk.Create(nextFile)
	must(err)
	_, err = next.WriteAt(encode(p.saved), 0)
	must(errors.Join(err, next.Sync(), next.Close()))
	must(disk.Rename(nextFile, file))
	must(disk.SyncDir(directory))
}

// ReadRaftState returns the state of the last Save, or nothing.
func (p *Persister) ReadRaftState() []byte { return bytes.Clone(p.last().State) }

// ReadSnapshot returns the snapshot of the last Save, or nothing.
func (p *Persister) ReadSnapshot() []byte { return bytes.Clone(p.last().Snapshot) }

// RaftStateSize returns the size of the state in bytes.
func (p *Persister) RaftStateSize() int { return len(p.last().State) }

func (p *Persister) last() saved {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.saved
}
