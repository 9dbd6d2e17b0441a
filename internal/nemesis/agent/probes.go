package agent

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"

	"github.com/capsize-raft/capsize/clusters"
)

// ProbeCopies is the number of datagrams of a probe, since a full buffer may drop one.
const ProbeCopies = 3

const maxNonces = 64 // rounds whose arrivals are kept

// probeMagic begins each probe; then come the nonce, big-endian, and the sender's name.
var probeMagic = []byte("capsize-probe-1 ")

// EncodeProbe returns the datagram of a probe.
func EncodeProbe(nonce uint64, from string) []byte {
	return append(binary.BigEndian.AppendUint64(bytes.Clone(probeMagic), nonce), from...)
}

// DecodeProbe decodes a datagram of EncodeProbe.
func DecodeProbe(datagram []byte) (nonce uint64, from string, err error) {
	rest, found := bytes.CutPrefix(datagram, probeMagic)
	if !found || len(rest) <= 8 || len(rest) > 8+maxName {
		return 0, "", errors.New("not a probe")
	}
	return binary.BigEndian.Uint64(rest), string(rest[8:]), nil
}

// arrivals has the nodes whose probes have arrived, of the latest rounds only, since anyone can send datagrams.
type arrivals struct {
	peers map[string]Peer

	mu     sync.Mutex
	rounds map[uint64]map[string]bool
	order  []uint64 // nonces in rounds, oldest first
}

func newArrivals(peers map[string]Peer) *arrivals {
	return &arrivals{peers: peers, rounds: make(map[uint64]map[string]bool)}
}

// note records a datagram. If the link identifies the sender, the datagram must name the same node.
func (a *arrivals) note(sender string, datagram []byte) {
	nonce, from, err := DecodeProbe(datagram)
	_, known := a.peers[from]
	known = known || from == clusters.Client && sender == clusters.Client
	if err != nil || !known || sender != "" && sender != from {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.rounds[nonce] == nil {
		if len(a.order) == maxNonces {
			delete(a.rounds, a.order[0])
			a.order = a.order[1:]
		}
		a.rounds[nonce] = make(map[string]bool)
		a.order = append(a.order, nonce)
	}
	a.rounds[nonce][from] = true
}

// from returns the nodes whose probes with the nonce have arrived.
func (a *arrivals) from(nonce uint64) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Sorted(maps.Keys(a.rounds[nonce]))
}

// listener receives probes at the node's own address, on clusters without links.
type listener struct {
	socket net.PacketConn
	work   sync.WaitGroup
}

func listenProbes(address string, arrived *arrivals) (*listener, error) {
	socket, err := net.ListenPacket("udp", address)
	if _, port, split := net.SplitHostPort(address); split == nil && errors.Is(err, syscall.EADDRNOTAVAIL) {
		socket, err = net.ListenPacket("udp", ":"+port) // the address is translated
	}
	if err != nil {
		return nil, fmt.Errorf("listen for probes: %w", err)
	}
	l := &listener{socket: socket}
	l.work.Go(func() {
		buffer := make([]byte, 512)
		for {
			n, _, err := socket.ReadFrom(buffer)
			if err != nil {
				return // closed; after any other error no probe arrives, which the controller detects
			}
			arrived.note("", buffer[:n])
		}
	})
	return l, nil
}

func (l *listener) close() error {
	err := l.socket.Close()
	l.work.Wait()
	return err
}
