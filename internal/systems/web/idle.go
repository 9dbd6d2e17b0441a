package web

import (
	"io"
	"sync"
)

// maxIdle bounds the idle connections to one address.
const maxIdle = 4

// idleConnections holds up to maxIdle connections for each address. It can be used concurrently.
type idleConnections[C io.Closer] struct {
	mu        sync.Mutex
	byAddress map[string][]C
}

// take returns the newest usable connection to an address, and closes the newer ones.
func (p *idleConnections[C]) take(address string, isUsable func(C) bool) (connection C, found bool) {
	for {
		connection, found = p.takeNewest(address)
		if !found || isUsable(connection) {
			return connection, found
		}
		_ = connection.Close() // It carries no request.
	}
}

func (p *idleConnections[C]) takeNewest(address string) (connection C, found bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := p.byAddress[address]
	if len(idle) == 0 {
		return connection, false
	}
	p.byAddress[address] = idle[:len(idle)-1]
	return idle[len(idle)-1], true
}

func (p *idleConnections[C]) put(address string, connection C) {
	p.mu.Lock()
	if p.byAddress == nil {
		p.byAddress = make(map[string][]C)
	}
	hasRoom := len(p.byAddress[address]) < maxIdle
	if hasRoom {
		p.byAddress[address] = append(p.byAddress[address], connection)
	}
	p.mu.Unlock()
	if !hasRoom {
		_ = connection.Close() // It carries no request.
	}
}

func (p *idleConnections[C]) close() {
	p.mu.Lock()
	all := p.byAddress
	p.byAddress = nil
	p.mu.Unlock()
	for _, idle := range all {
		for _, connection := range idle {
			_ = connection.Close() // It carries no request.
		}
	}
}
