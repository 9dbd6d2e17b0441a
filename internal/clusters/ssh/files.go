package ssh

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pkg/sftp"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// stallLimit is the time that a transfer may make no progress, for example on a disk that hangs. A
// transfer that progresses has no limit. Keepalives detect a silent host earlier.
const stallLimit = time.Minute

// openFiles starts an SFTP session. The subsystem of sshd runs as the user, and the output of a
// login shell corrupts its protocol; in these cases a script starts OpenSSH's server.
func (h *host) openFiles(ctx context.Context) (*sftp.Client, error) {
	server := h.account.one("sftp")
	if h.sudo.Load() && server == "" {
		return nil, errors.New("SFTP with sudo needs the program sftp-server: install OpenSSH's SFTP server")
	}
	const advice = "install OpenSSH's sftp-server, or set Subsystem sftp internal-sftp in sshd_config"
	if server == "" || !h.sudo.Load() && h.noise == "" {
		files, err := withTimeout(ctx, h, callLimit, h.openSubsystem)
		if err == nil {
			return files, nil
		}
		if server == "" {
			return nil, fmt.Errorf("SFTP does not work (%w): %s", err, advice)
		}
		h.note("the SFTP subsystem of sshd does not work (%v), so %s is used", err, server)
	}
	files, err := withTimeout(ctx, h, callLimit, func(context.Context) (*sftp.Client, error) {
		s := new(script)
		if err := h.start(s, "exec "+words.SingleQuoted(server)); err != nil {
			return nil, err
		}
		return h.newFiles(s.out, s.in)
	})
	if err != nil {
		return nil, fmt.Errorf("SFTP with %s does not work (%w): %s", server, err, advice)
	}
	return files, nil
}

func (h *host) openSubsystem(context.Context) (_ *sftp.Client, err error) {
	session, err := h.newSession()
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = session.Close() // the first error is more useful
		}
	}()
	in, err := session.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := session.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := session.RequestSubsystem("sftp"); err != nil {
		return nil, err
	}
	return h.newFiles(out, in)
}

func (h *host) newFiles(out io.Reader, in io.WriteCloser) (*sftp.Client, error) {
	return sftp.NewClientPipe(countingReader{out, &h.answered}, in, sftp.UseConcurrentWrites(true))
}

type countingReader struct {
	in    io.Reader
	bytes *atomic.Int64
}

func (r countingReader) Read(b []byte) (int, error) {
	n, err := r.in.Read(b)
	r.bytes.Add(int64(n))
	return n, err
}

// transfer runs a transfer as long as the SFTP server answers. The answers measure the progress,
// because the local file is read megabytes ahead of a slow line.
func (h *host) transfer(ctx context.Context, do func(context.Context) error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx) // otherwise the transfer would begin after its caller has gone on
	}
	var watch sync.WaitGroup
	defer watch.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watch.Go(func() {
		for seen, since := h.answered.Load(), time.Now(); wait.Sleep(ctx, stallLimit/20); {
			if now := h.answered.Load(); now != seen {
				seen, since = now, time.Now()
			} else if time.Since(since) >= stallLimit {
				cancel(fmt.Errorf("the transfer made no progress for %s", stallLimit))
			}
		}
	})
	_, err := withContext(ctx, h, func(ctx context.Context) (struct{}, error) { return struct{}{}, do(ctx) })
	return err
}

// Put writes a temporary file and renames it, so that a program never runs from an incomplete file.
func (h *host) Put(ctx context.Context, local, name string, mode os.FileMode) error {
	err := clusters.CheckName(name)
	if err == nil {
		err = h.transfer(ctx, func(ctx context.Context) error { return h.put(ctx, local, path.Join(h.dir, name), mode) })
	}
	if err != nil {
		return fmt.Errorf("put %s on %s: %w", name, h.machine.Node, err)
	}
	return nil
}

// Link implements [clusters.Linker].
func (h *host) Link(ctx context.Context, name, other string) error {
	err := errors.Join(clusters.CheckName(name), clusters.CheckName(other))
	if err == nil {
		_, err = withTimeout(ctx, h, callLimit, func(context.Context) (struct{}, error) {
			return struct{}{}, h.files.Link(path.Join(h.dir, name), path.Join(h.dir, other))
		})
	}
	if err != nil {
		return fmt.Errorf("link %s on %s: %w", other, h.machine.Node, err)
	}
	return nil
}

func (h *host) put(ctx context.Context, local, remote string, mode os.FileMode) error {
	in, err := os.Open(local)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }() // only read
	info, err := in.Stat()
	if err != nil {
		return err
	}
	if err := h.files.MkdirAll(path.Dir(remote)); err != nil {
		return err
	}
	temporary := remote + ".new" + rand.Text() // Another process may copy the same file.
	out, err := h.files.Create(temporary)
	if err != nil {
		return err
	}
	_, err = out.ReadFrom(contextFile{ctx, in})
	if err = errors.Join(err, out.Close()); err == nil {
		err = h.verify(temporary, info.Size())
	}
	if err == nil {
		err = h.files.Chmod(temporary, mode)
	}
	if err == nil {
		err = h.files.PosixRename(temporary, remote)
	}
	if err != nil {
		_ = h.files.Remove(temporary) // fails as well if the connection is broken
	}
	return err
}

func (h *host) verify(remote string, want int64) error {
	info, err := h.files.Stat(remote)
	if err != nil {
		return err
	}
	if info.Size() != want {
		return fmt.Errorf("%d of %d bytes arrived", info.Size(), want)
	}
	return nil
}

func (h *host) Get(ctx context.Context, name, local string) error {
	err := clusters.CheckName(name)
	if err == nil {
		err = h.transfer(ctx, func(ctx context.Context) error { return h.get(ctx, path.Join(h.dir, name), local) })
	}
	if err != nil {
		return fmt.Errorf("get %s from %s: %w", name, h.machine.Node, err)
	}
	return nil
}

func (h *host) get(ctx context.Context, remote, local string) error {
	in, err := h.files.Open(remote)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }() // only read
	info, err := in.Stat()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(local), 0o755); err != nil {
		return err
	}
	return files.Replace(local, 0o644, func(out io.Writer) error {
		size, err := in.WriteTo(contextWriter{ctx, out})
		if err == nil && size < info.Size() { // a log may have grown since
			err = fmt.Errorf("only %d of %d bytes arrived", size, info.Size())
		}
		return err
	})
}

// contextFile is a file that can be read until ctx ends. It has the method Stat, which gives the
// SFTP library the size, and so the number of concurrent requests.
type contextFile struct {
	ctx context.Context
	*os.File
}

func (r contextFile) Read(b []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, context.Cause(r.ctx)
	}
	return r.File.Read(b)
}

// contextWriter writes until ctx ends.
type contextWriter struct {
	ctx context.Context
	out io.Writer
}

func (w contextWriter) Write(b []byte) (int, error) {
	if w.ctx.Err() != nil {
		return 0, context.Cause(w.ctx)
	}
	return w.out.Write(b)
}
