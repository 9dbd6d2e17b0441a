//go:build !linux

package packets

import (
	"errors"
	"net/netip"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// Shaper needs Linux.
type Shaper struct{}

// Open fails: packets are shaped on Linux only.
func Open(string, netip.Addr, uint64) (*Shaper, error) {
	return nil, errors.New("shape packets: only on Linux")
}

// How returns nothing.
func (*Shaper) How() string { return "" }

// Set does nothing, since there is no shaper.
func (*Shaper) Set(map[netip.Addr]faultspec.Shape) error { return nil }

// Counts returns nothing.
func (*Shaper) Counts() map[netip.Addr]faultspec.Count { return nil }

// Close does nothing.
func (*Shaper) Close() error { return nil }

// CheckDuplicates returns nothing.
func (*Shaper) CheckDuplicates() error { return nil }

// Leftover returns nothing.
func (*Shaper) Leftover() string { return "" }

// Unread returns nothing.
func (*Shaper) Unread() (uint64, error) { return 0, nil }

// Alias does nothing.
func (*Shaper) Alias(map[netip.Addr]netip.Addr) error { return nil }
