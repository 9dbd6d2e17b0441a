package clusters

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// What implementations of [Host] have in common.

const (
	// ExitLimit is the time that an attached program has to exit after the end of its input.
	ExitLimit = 5 * time.Second
	// KillLimit is the time that it has after SIGKILL.
	KillLimit = time.Second
	// MaxStderr is the number of bytes at the end of its standard error that an error contains.
	MaxStderr = 2 << 10
)

// CheckName rejects a file name that leads out of the host's directory.
func CheckName(name string) error {
	if filepath.IsLocal(name) {
		return nil
	}
	return errors.New("the name leads out of the host's directory")
}

// Sessions are the programs attached to a host. The zero value is ready to use.
type Sessions struct {
	mu   sync.Mutex
	open map[*Session]struct{}
}

// Session ends an attached program. Its owner embeds it.
type Session struct{ close func() error }

// Add returns a session that calls end when it is closed.
func (s *Sessions) Add(end func() error) *Session {
	session := new(Session)
	session.close = sync.OnceValue(func() error {
		err := end()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.open, session)
		return err
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		s.open = make(map[*Session]struct{})
	}
	s.open[session] = struct{}{}
	return session
}

// Close closes the sessions that are still open.
func (s *Sessions) Close() error {
	s.mu.Lock()
	open := slices.Collect(maps.Keys(s.open))
	s.mu.Unlock()
	return errors.Join(lists.Map(open, (*Session).Close)...)
}

// Close ends the program. Further calls return the same error.
func (s *Session) Close() error { return s.close() }

// WithStderr adds the end of a program's standard error to an error.
func WithStderr(err error, stderr string) error {
	if stderr == "" {
		return err
	}
	return fmt.Errorf("%w; its standard error: %s", err, stderr)
}

// Tail is a writer that keeps the last [MaxStderr] bytes. It is safe for concurrent use.
type Tail struct {
	mu  sync.Mutex
	end []byte
}

// Write implements io.Writer.
func (t *Tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end = append(t.end, b...)
	if len(t.end) > MaxStderr {
		t.end = bytes.Clone(t.end[len(t.end)-MaxStderr:])
	}
	return len(b), nil
}

// String returns the bytes without surrounding whitespace.
func (t *Tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.TrimSpace(string(t.end))
}
