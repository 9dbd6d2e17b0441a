package agent

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

const probeSendLimit = time.Second

// send sends a round of probes to all peers. It returns an error for each peer to which sending failed.
func (p Probe) send(self string, peers map[string]Peer) error {
	datagram, primary := EncodeProbe(p.Nonce, self), peers[self].address()
	var own []netip.Addr
	if len(p.Cut) > 0 && primary.IsValid() {
		var err error
		if own, err = hostAddresses(); err != nil {
			return fmt.Errorf("probe: %w", err)
		}
	}
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(peers)) {
		if name == self {
			continue
		}
		peer := peers[name]
		err := p.sendFrom(primary, peer.Probe, datagram)
		if errors.Is(err, syscall.EADDRNOTAVAIL) { // the address is translated
			err = p.sendFrom(netip.Addr{}, peer.Probe, datagram)
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("probe from %s to %s: %w", self, name, err))
		}
		to := peer.address()
		if !slices.Contains(p.Cut, name) || to.IsLoopback() || slices.Contains(own, to) {
			continue // on a host with both nodes no other address belongs to one of them
		}
		for _, from := range own[:min(len(own), maxAddresses)] {
			if from != primary && from != controllerAddress() && from.Is4() == to.Is4() {
				_ = p.sendFrom(from, peer.Probe, datagram) // an address that cannot send to the peer cannot leak
			}
		}
	}
	return errors.Join(problems...)
}

// sendFrom sends a probe from one address of this host; from any, for the zero address.
func (p Probe) sendFrom(from netip.Addr, address string, datagram []byte) error {
	to, err := net.ResolveUDPAddr("udp", address)
	if err != nil {
		return err
	}
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: from.AsSlice()})
	if err != nil {
		return err
	}
	defer func() { _ = socket.Close() }() // datagrams that were sent still arrive
	if err := socket.SetWriteDeadline(time.Now().Add(probeSendLimit)); err != nil {
		return err
	}
	for range ProbeCopies {
		// EPERM: a filter of this host has dropped the datagram.
		if _, err := socket.WriteToUDP(datagram, to); err != nil && !errors.Is(err, syscall.EPERM) {
			return err
		}
		if p.TCP {
			if err := knock(from, to.AddrPort()); err != nil {
				return err
			}
		}
	}
	return nil
}
