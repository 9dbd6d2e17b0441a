package net

import (
	"net/netip"
	"runtime"
)

// capsizeNetwork is the network of a simulated program's process.
type capsizeNetwork interface {
	Lookup(host string) IP
	Interfaces(index int) []Interface
	InterfaceAddrs(of *Interface) []Addr
}

func capsizeSystem() capsizeNetwork { return runtime.CapsizeValue().(capsizeNetwork) }

// capsizeIsName reports whether a simulated program asks for something else than an IP address.
func capsizeIsName(host string) bool {
	if !runtime.CapsizeInProgram() {
		return false
	}
	_, err := netip.ParseAddr(host)
	return err != nil
}

func capsizeInProgram() bool { return runtime.CapsizeInProgram() }

func capsizeNoSuchHost(host string) error { return newDNSError(errNoSuchHost, host, "") }

func capsizeLookup(host string) ([]IPAddr, error) {
	if ip := capsizeSystem().Lookup(host); ip != nil {
		return []IPAddr{{IP: ip}}, nil
	}
	return nil, capsizeNoSuchHost(host)
}

func capsizeLookupHost(host string) ([]string, error) {
	found, err := capsizeLookup(host)
	if err != nil {
		return nil, err
	}
	return []string{found[0].String()}, nil
}
