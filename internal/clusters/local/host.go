package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/files"
)

const (
	fileLimit              = time.Minute      // for one file
	removeLimit            = 30 * time.Second // for the hosts' directories and namespaces
	removeInterruptedLimit = 10 * time.Second // the same after the context has ended
	noticeLimit            = time.Second      // for an interrupted operation to return
)

// host is a directory on this machine, and the programs attached to it.
type host struct {
	name, dir string
	enter     []string // prefix of a command line that runs it on the host

	sessions clusters.Sessions
}

func (h *host) Name() string { return h.name }
func (h *host) Dir() string  { return h.dir }

func (h *host) Put(ctx context.Context, local, name string, mode os.FileMode) error {
	err := clusters.CheckName(name)
	if err == nil {
		err = withTimeout(ctx, fileLimit, func(ctx context.Context) error {
			return programCopies.put(ctx, local, filepath.Join(h.dir, name), mode)
		})
	}
	if err != nil {
		return fmt.Errorf("put %s on %s: %w", name, h.name, err)
	}
	return nil
}

// Link implements [clusters.Linker].
func (h *host) Link(_ context.Context, name, other string) error {
	if err := errors.Join(clusters.CheckName(name), clusters.CheckName(other)); err != nil {
		return fmt.Errorf("link %s on %s: %w", other, h.name, err)
	}
	return os.Link(filepath.Join(h.dir, name), filepath.Join(h.dir, other))
}

func (h *host) Get(ctx context.Context, name, local string) error {
	err := clusters.CheckName(name)
	if err == nil {
		err = withTimeout(ctx, fileLimit, func(ctx context.Context) error {
			return copyFile(ctx, filepath.Join(h.dir, name), local, 0o644)
		})
	}
	if err != nil {
		return fmt.Errorf("get %s from %s: %w", name, h.name, err)
	}
	return nil
}

// withTimeout runs a function until it returns, limit is over or ctx ends. It abandons a function
// that hangs, for example on a disk layer that does not respond.
func withTimeout(ctx context.Context, limit time.Duration, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- do(ctx) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done: // it was interrupted, and has cleaned up
		return err
	case <-time.After(noticeLimit):
		return context.Cause(ctx)
	}
}

// copyFile copies a file completely or not at all.
func copyFile(ctx context.Context, from, to string, mode os.FileMode) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }() // only read
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return files.Replace(to, mode, func(out io.Writer) error {
		_, err := io.Copy(out, contextReader{ctx, in})
		return err
	})
}

// contextReader reads until ctx ends.
type contextReader struct {
	ctx context.Context
	in  io.Reader
}

func (r contextReader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.in.Read(b)
}
