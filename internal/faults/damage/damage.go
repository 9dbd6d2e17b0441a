// Package damage corrupts or removes the data files of a stopped process, and restores them later. The agent of real
// runs and the kernel of simulated programs use it for the faults "file" and "amnesia". It saves a copy of the matching
// files before it damages them, and never touches anything outside the directory that its caller names.
package damage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// The Kind of a [Request] is one of these values, or one of the kinds of damage in package faultspec.
const (
	// Keep copies the files, so that a later swap can bring them back. The process may be running.
	Keep = "keep"
	// Wipe removes all files.
	Wipe = "wipe"
	// Restore returns the files to their state before the damage that had the same Mark.
	Restore = "restore"
)

// Request asks for a change to the files in Dir. Its fields are documented at agent.Damage.
type Request struct {
	Process, Dir, Kind, Mark, Files string
	Seed                            uint64
	Bytes                           int64
	WAL                             string
}

// Reply describes what has changed. Its fields are documented at agent.DamageReply.
type Reply struct {
	What       string
	Following  int64
	RolledBack bool
}

// dataFiles gives access to the data files of a process. All access goes through root, so that no path or symbolic link
// can lead out of the directory of the run.
type dataFiles struct {
	root *os.Root
	// dir is the data directory, relative to root.
	dir string
	// copies begins the paths of the copies, relative to root.
	copies string
	// files is the pattern that selects the files. An empty pattern selects all of them.
	files string
}

// Apply performs a request, whose Dir must be below root. It syncs each file that it writes. The paths of the
// copies that it makes begin with copies, which must be below root too.
func Apply(root, copies string, d Request) (reply Reply, err error) {
	name, err := filepath.Rel(root, d.Dir)
	if err != nil || !filepath.IsLocal(name) || name == "." {
		return reply, fmt.Errorf("damage %s: it is not in %s, the directory of this run", d.Dir, root)
	}
	copies, err = filepath.Rel(root, copies)
	if err != nil {
		return reply, fmt.Errorf("damage %s: %w", d.Dir, err)
	}
	run, err := os.OpenRoot(root)
	if err != nil {
		return reply, fmt.Errorf("damage %s: %w", d.Dir, err)
	}
	defer func() { _ = run.Close() }() // Every file that was written has already been synced.
	f := dataFiles{run, filepath.ToSlash(name), filepath.ToSlash(copies), d.Files}
	if err := f.apply(d, &reply); err != nil {
		return Reply{}, fmt.Errorf("%s files of %s in %s: %w", d.Kind, d.Process, d.Dir, err)
	}
	return reply, nil
}

// apply changes the files as d asks, and describes the change in reply.
func (f dataFiles) apply(d Request, reply *Reply) error {
	what := &reply.What
	kept := f.copies + ".kept-" + d.Mark
	original := f.copies + ".original-" + d.Mark
	switch d.Kind {
	case Keep:
		return f.save(what, kept)
	case Restore:
		if _, err := f.root.Stat(original); errors.Is(err, fs.ErrNotExist) {
			*what = "nothing was changed"
			return nil
		}
		reply.RolledBack = !f.differsByOneByte(original)
		return f.replace(what, original, f.dir)
	}
	var saved string
	if err := f.save(&saved, original); err != nil {
		return err
	}
	random := rand.New(rand.NewPCG(d.Seed, 0x66696c65))
	switch d.Kind {
	case Wipe:
		return f.wipe(saved, what)
	case faultspec.DamageFlip:
		return f.flip(random, d.WAL, reply)
	case faultspec.DamageTruncate:
		return f.truncate(random, d.Bytes, what)
	default:
		return f.replace(what, kept, f.dir)
	}
}

// differsByOneByte reports whether the matching files equal their copies in the directory other, except for at most one
// byte.
func (f dataFiles) differsByOneByte(other string) bool {
	names, err := f.list(f.dir)
	others, otherErr := f.list(other)
	if err != nil || otherErr != nil || !slices.Equal(names, others) {
		return false
	}
	different := 0
	for _, name := range names {
		is, err := f.root.ReadFile(path.Join(f.dir, name))
		was, otherErr := f.root.ReadFile(path.Join(other, name))
		if err != nil || otherErr != nil || len(is) != len(was) {
			return false
		}
		for i := range is {
			if is[i] != was[i] {
				different++
			}
		}
	}
	return different <= 1
}

// save replaces the directory to with a copy of the matching files. It makes the copy under a temporary name, so that a
// failed copy leaves the directory unchanged.
func (f dataFiles) save(what *string, to string) error {
	part := to + ".part"
	if err := f.root.RemoveAll(part); err != nil {
		return err
	}
	if err := f.replace(what, f.dir, part); err != nil {
		return err
	}
	if err := f.root.RemoveAll(to); err != nil {
		return err
	}
	return f.root.Rename(part, to)
}

// list returns the relative paths of the matching regular files below dir. It tolerates files that disappear during the
// walk, because the process may be running.
func (f dataFiles) list(dir string) ([]string, error) {
	var found []string
	err := fs.WalkDir(f.root.FS(), dir, func(name string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) && name != dir {
			return nil
		}
		if err != nil {
			return err
		}
		below, err := filepath.Rel(dir, name)
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		if faultspec.MatchesFile(f.files, below) {
			found = append(found, below)
		}
		return nil
	})
	return found, err
}

// replace removes the matching files in the destination, and then copies the matching files of the source there.
func (f dataFiles) replace(what *string, from, to string) error {
	files, err := f.list(from)
	if err != nil {
		return err
	}
	if len(files) == 0 {
		return fmt.Errorf("%s has no file that matches %q", from, f.files)
	}
	old, err := f.list(to)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, name := range old {
		if err := f.root.Remove(path.Join(to, name)); err != nil {
			return err
		}
	}
	var size int64
	copied := 0
	for _, name := range files {
		n, err := f.copy(path.Join(from, name), path.Join(to, name))
		if errors.Is(err, errVanished) {
			continue
		}
		if err != nil {
			return err
		}
		size += n
		copied++
	}
	*what = fmt.Sprintf("%d files (%d bytes) of %s are in %s", copied, size, path.Base(from), path.Base(to))
	return nil
}

// errVanished means that a file was removed after it was listed and before it could be copied.
var errVanished = errors.New("it was removed meanwhile")

func (f dataFiles) copy(from, to string) (int64, error) {
	if err := f.root.MkdirAll(path.Dir(to), 0o755); err != nil {
		return 0, err
	}
	in, err := f.root.Open(from)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, errVanished
	}
	if err != nil {
		return 0, err
	}
	defer func() { _ = in.Close() }() // The file was only read.
	info, err := in.Stat()
	if err != nil {
		return 0, err
	}
	out, err := f.root.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, info.Mode().Perm())
	if err != nil {
		return 0, err
	}
	n, err := io.Copy(out, in)
	return n, errors.Join(err, out.Sync(), out.Close())
}

// choose returns a random matching file, and the written sizes of all matching files.
func (f dataFiles) choose(random *rand.Rand) (name string, written writtenBytes, err error) {
	files, err := f.list(f.dir)
	if err != nil {
		return "", nil, err
	}
	written = make(writtenBytes)
	for _, file := range files {
		if written[file], err = f.written(path.Join(f.dir, file)); err != nil {
			return "", nil, err
		}
	}
	if name = written.Choose(random); name == "" {
		return "", nil, fmt.Errorf("there is nothing to damage in the %d files that match %q", len(files), f.files)
	}
	return name, written, nil
}

// written returns the size of a file without the zeros at its end.
func (f dataFiles) written(name string) (end int64, err error) {
	file, err := f.root.Open(name)
	if err != nil {
		return 0, err
	}
	defer func() { _ = file.Close() }() // The file was only read.
	block := make([]byte, 1<<20)
	for at := int64(0); ; {
		n, err := io.ReadFull(file, block)
		if content := bytes.TrimRight(block[:n], "\x00"); len(content) > 0 {
			end = at + int64(len(content))
		}
		at += int64(n)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return end, nil
		}
		if err != nil {
			return 0, err
		}
	}
}

func (f dataFiles) flip(random *rand.Rand, wal string, reply *Reply) error {
	name, written, err := f.choose(random)
	if err != nil {
		return err
	}
	at := written.ChooseByte(random, name)
	bit := random.IntN(8)
	return f.change(name, func(file *os.File) error {
		one := make([]byte, 1)
		if _, err := file.ReadAt(one, at); err != nil {
			return err
		}
		flipped := one[0] ^ 1<<bit
		if _, err := file.WriteAt([]byte{flipped}, at); err != nil {
			return err
		}
		if _, err := file.ReadAt(one, at); err != nil || one[0] != flipped {
			return errors.Join(err, fmt.Errorf("byte %d of %s is %#x after writing %#x", at, name, one[0], flipped))
		}
		reply.Following = written.Following(name, at, wal)
		reply.What = fmt.Sprintf("bit %d of byte %d of %s is %d now", bit, at, name, one[0]>>bit&1)
		return nil
	})
}

func (f dataFiles) truncate(random *rand.Rand, lost int64, what *string) error {
	name, sizes, err := f.choose(random)
	if err != nil {
		return err
	}
	written := sizes[name]
	left := max(0, written-lost)
	return f.change(name, func(file *os.File) error {
		if err := file.Truncate(left); err != nil {
			return err
		}
		info, err := file.Stat()
		if err != nil || info.Size() != left {
			return errors.Join(err, fmt.Errorf("%s was not truncated to %d bytes", name, left))
		}
		*what = fmt.Sprintf("%s ends after %d of %d written bytes", name, left, written)
		return nil
	})
}

// wipe removes everything below the directory, regardless of the pattern.
func (f dataFiles) wipe(saved string, what *string) error {
	entries, err := fs.ReadDir(f.root.FS(), f.dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if err := f.root.RemoveAll(path.Join(f.dir, entry.Name())); err != nil {
			return err
		}
	}
	*what = path.Base(f.dir) + " is empty: " + saved
	return nil
}

func (f dataFiles) change(name string, do func(*os.File) error) error {
	file, err := f.root.OpenFile(path.Join(f.dir, name), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(do(file), file.Sync(), file.Close())
}
