// Package damage changes the data files of a process that does not run, and restores them. The agent of real runs and
// the kernel of simulated programs use it for the faults file and amnesia.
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

// The kinds of a [Request], besides the kinds of damage in package faultspec.
const (
	Keep    = "keep"    // copies the files, for a later swap; the process may run
	Wipe    = "wipe"    // all files are removed
	Restore = "restore" // all files are as before the damage with the same mark
)

// Request is a change of the files in Dir. Package agent explains the fields, at its type Damage.
type Request struct {
	Process, Dir, Kind, Mark, Files string
	Seed                            uint64
	Bytes                           int64
	WAL                             string
}

// Reply describes what has changed. Package agent explains the fields, at its type DamageReply.
type Reply struct {
	What       string
	Following  int64
	RolledBack bool
}

// dataFiles are the data files of a process, in the directory of the run and nowhere else.
type dataFiles struct {
	root  *os.Root
	dir   string // below root
	files string // pattern
}

// Apply changes files below the directory root. It syncs what it writes, so that the process reads it.
func Apply(root string, d Request) (reply Reply, err error) {
	name, err := filepath.Rel(root, d.Dir)
	if err != nil || !filepath.IsLocal(name) || name == "." {
		return reply, fmt.Errorf("damage %s: it is not in %s, the directory of this run", d.Dir, root)
	}
	run, err := os.OpenRoot(root)
	if err != nil {
		return reply, fmt.Errorf("damage %s: %w", d.Dir, err)
	}
	defer func() { _ = run.Close() }() // what was written through it is synced
	f := dataFiles{run, filepath.ToSlash(name), d.Files}
	if err := f.apply(d, &reply); err != nil {
		return Reply{}, fmt.Errorf("%s files of %s in %s: %w", d.Kind, d.Process, d.Dir, err)
	}
	return reply, nil
}

// apply changes the files as d asks, and describes the change in reply.
func (f dataFiles) apply(d Request, reply *Reply) error {
	what := &reply.What
	kept := f.dir + ".kept-" + d.Mark
	original := f.dir + ".original-" + d.Mark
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

// differsByOneByte reports whether the matching files are those of another directory, except for at most one byte.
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

// save copies the matching files to a directory, which has nothing else then. After an error the directory is
// unchanged.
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

// list returns the relative paths of the matching regular files below a directory. It leaves out files that are removed
// meanwhile, since the process may run.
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

// replace replaces the matching files below one directory by those below another.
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

// errVanished: a file was removed between the listing and the copying.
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
	defer func() { _ = in.Close() }() // only read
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

// choose returns a random matching file, and the sizes of all.
func (f dataFiles) choose(random *rand.Rand) (name string, written Written, err error) {
	files, err := f.list(f.dir)
	if err != nil {
		return "", nil, err
	}
	written = make(Written)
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

// written returns where the last byte of a file that is not zero ends.
func (f dataFiles) written(name string) (end int64, err error) {
	file, err := f.root.Open(name)
	if err != nil {
		return 0, err
	}
	defer func() { _ = file.Close() }() // only read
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
