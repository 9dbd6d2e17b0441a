package rundir

import (
	"crypto/rand"
	"encoding/hex"
	"os"
	"sync/atomic"
	"time"
)

// IDVariable has the ID for the first run of a process. By it a night finds its own run among those of other nights.
const IDVariable = "_CAPSIZE_RUN_ID"

// NewID returns a short identifier for a run, its containers and its networks: the time and three random bytes.
func NewID(now time.Time) string {
	var b [3]byte
	_, _ = rand.Read(b[:]) // it never fails
	return now.UTC().Format("0102-150405-") + hex.EncodeToString(b[:])
}

var isIDTaken atomic.Bool

// TakeID returns the ID in [IDVariable] to its first caller, and otherwise a new one.
func TakeID(now time.Time) string {
	if given := os.Getenv(IDVariable); given != "" && !isIDTaken.Swap(true) {
		_ = os.Unsetenv(IDVariable) // it fails only for an invalid name
		return given
	}
	return NewID(now)
}
