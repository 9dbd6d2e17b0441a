package maelstrom

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/systems/maelstrom/bridge"
)

const (
	exchangeLimit = 2 * time.Second // then the connection counts as lost
	exchangePause = 20 * time.Millisecond
)

// serviceLinks connect the nodes to Maelstrom's services, which run in this process, where no fault of a node reaches
// them. They work while a client is open.
type serviceLinks struct {
	services *bridge.Services
	http     http.Client

	mu      sync.Mutex
	clients int
	linked  map[string]bool           // nodes that have a running link
	streams map[string]*bridge.Stream // by node; used by its link
	// strayOutput describes the first line that a node printed instead of a message; empty: none did.
	strayOutput string
}

func newServiceLinks() *serviceLinks {
	return &serviceLinks{
		services: bridge.NewServices(1), linked: make(map[string]bool), streams: make(map[string]*bridge.Stream),
		// without a proxy
		http: http.Client{Transport: &http.Transport{IdleConnTimeout: time.Minute}, Timeout: exchangeLimit},
	}
}

// open adds a client, and links all nodes.
func (l *serviceLinks) open(c clusters.Cluster) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clients++
	for _, node := range c.Nodes() {
		if l.streams[node] == nil {
			l.streams[node] = new(bridge.Stream)
		}
		if !l.linked[node] {
			l.linked[node] = true
			go l.link(l.streams[node], node, "http://"+c.Dial(clusters.Client, node, "client")+bridge.ServicesPath)
		}
	}
}

// close removes a client. After the last one the links end within exchangeLimit.
func (l *serviceLinks) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clients--
}

// ended reports whether the link of a node must end.
func (l *serviceLinks) ended(node string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.clients > 0 {
		return false
	}
	delete(l.linked, node)
	return true
}

// link passes messages between a node and the services. Requests are executed in the order of the node.
func (l *serviceLinks) link(stream *bridge.Stream, node, url string) {
	for !l.ended(node) {
		batch, err := l.exchange(url, stream.Batch())
		if err != nil { // the node is down, or clients do not reach it
			time.Sleep(exchangePause)
			continue
		}
		l.noteStrayLine(node, batch.StrayLine)
		stream.Restart(batch.Life)
		for _, request := range stream.Receive(batch) {
			if answer := l.services.Handle(request); answer != nil {
				stream.Send(answer)
			}
		}
	}
}

func (l *serviceLinks) noteStrayLine(node, line string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if line != "" && l.strayOutput == "" {
		l.strayOutput = fmt.Sprintf("%s printed a line that is not a message to standard output: %q. Capsize ignores "+
			"such lines, but Maelstrom rejects the node: logs belong on standard error", node, line)
	}
}

// notes returns the note about lines that are not messages, if a node has printed one.
func (l *serviceLinks) notes() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.strayOutput == "" {
		return nil
	}
	return []string{l.strayOutput}
}

func (l *serviceLinks) exchange(url string, ours bridge.Batch) (theirs bridge.Batch, err error) {
	data, err := json.Marshal(ours)
	if err != nil {
		return theirs, err
	}
	response, err := l.http.Post(url, "application/json", bytes.NewReader(data))
	if err != nil {
		return theirs, err
	}
	defer func() { _ = response.Body.Close() }() // it has been read
	if response.StatusCode != http.StatusOK {
		return theirs, fmt.Errorf("%s: %s", url, response.Status)
	}
	return theirs, json.NewDecoder(response.Body).Decode(&theirs)
}
