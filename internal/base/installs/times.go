package installs

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/platform"
	"github.com/capsize-raft/capsize/internal/base/wait"
)

// A loan is a time of the last change that a file has only during a build.
type loan struct {
	Path      string
	Own, Lent time.Time
}

// resolutions has the units to which common file systems round a time down.
var resolutions = []time.Duration{
	time.Nanosecond, 100 * time.Nanosecond, time.Microsecond, time.Millisecond, 10 * time.Millisecond, time.Second,
	2 * time.Second,
}

// isOpen reports whether the time of a file's last change is still the lent one.
func (l loan) isOpen(modified time.Time) bool {
	return slices.ContainsFunc(resolutions, func(unit time.Duration) bool { return modified.Equal(l.Lent.Truncate(unit)) })
}

// fileTimes lends new times to the files of one checkout. It keeps the open loans in a journal, so that the next build
// can give the times back if this process is killed.
type fileTimes struct{ journal string }

func timesOf(cache, root string) fileTimes {
	return fileTimes{filepath.Join(cache, "installs", "times", digestOf(root)+".json")}
}

// lend gives some files the present time until giveBack is called. It skips links, whose targets may lie outside of the
// checkout.
func (t fileTimes) lend(ctx context.Context, paths []string) (giveBack func() error, err error) {
	unlock, err := t.lock(ctx)
	if err != nil {
		return nil, err
	}
	loans, err := loansFor(paths, time.Now())
	giveBack = func() error {
		defer unlock()
		return t.settle(loans)
	}
	if err == nil {
		err = t.open(loans)
	}
	if err != nil {
		return nil, errors.Join(err, giveBack())
	}
	return giveBack, nil
}

// loansFor returns a loan of a time for each regular file among some paths.
func loansFor(paths []string, lent time.Time) (loans []loan, err error) {
	for _, path := range paths {
		info, err := os.Lstat(path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, err
		case info.Mode().IsRegular():
			loans = append(loans, loan{Path: path, Own: info.ModTime(), Lent: lent})
		}
	}
	return loans, nil
}

// open gives the files their lent times. The journal comes first, so that a kill at any point leaves no changed time
// that it lacks.
func (t fileTimes) open(loans []loan) error {
	err := files.Replace(t.journal, 0o644, func(w io.Writer) error { return json.MarshalWrite(w, loans) })
	if err != nil {
		return err
	}
	for _, l := range loans {
		if err := os.Chtimes(l.Path, time.Time{}, l.Lent); err != nil {
			return err
		}
	}
	return nil
}

// recover gives back the times that a killed process has lent. It waits for a process that is still building.
func (t fileTimes) recover(ctx context.Context) error {
	if !files.Exists(t.journal) {
		return nil
	}
	unlock, err := t.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	var loans []loan
	text, err := os.ReadFile(t.journal)
	if err != nil || json.Unmarshal(text, &loans) != nil {
		loans = nil // The journal has been settled meanwhile, or is of no use.
	}
	return t.settle(loans)
}

// settle gives the files their own times, and removes the journal. A file that was changed meanwhile keeps the time of
// that change, because the next build would miss the change otherwise.
func (t fileTimes) settle(loans []loan) error {
	var failures []error
	for _, l := range loans {
		info, err := os.Lstat(l.Path)
		if err != nil || !l.isOpen(info.ModTime()) {
			continue
		}
		if err := os.Chtimes(l.Path, time.Time{}, l.Own); err != nil {
			failures = append(failures, fmt.Errorf("give a file its own time again: %w", err))
		}
	}
	if err := os.Remove(t.journal); !errors.Is(err, fs.ErrNotExist) {
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

// lockPoll is the time between two attempts to take the lock of a checkout.
const lockPoll = 50 * time.Millisecond

// lock waits until no other process has lent times, because this one would take those for the files' own. On a file
// system without locks it does not wait.
func (t fileTimes) lock(ctx context.Context) (unlock func(), err error) {
	if err := os.MkdirAll(filepath.Dir(t.journal), 0o755); err != nil {
		return nil, err
	}
	file, err := os.Create(t.journal + ".lock")
	if err != nil {
		return nil, err
	}
	unlock = func() { _ = file.Close() } // Nothing was written.
	for errors.Is(platform.TryLock(file), syscall.EWOULDBLOCK) {
		if !wait.Sleep(ctx, lockPoll) {
			unlock()
			return nil, ctx.Err()
		}
	}
	return unlock, nil
}
