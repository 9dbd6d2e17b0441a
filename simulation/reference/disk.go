package reference

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/faultspec"
	"github.com/capsize-raft/capsize/raftnode/files"
	"github.com/capsize-raft/capsize/raftnode/files/crashfs"
)

// badDisk is the disk of a host, with the rules of faults. Operations take no time: what a rule delays is added
// to the duration of a sync.
type badDisk struct {
	*crashfs.FS
	cluster *cluster
	rules   []*rule
	failed  bool // an operation has failed because of a rule since the process started
	held    []func()

	lastWrite logWrite // is zero after a power failure, which may undo it
}

// logWrite is a complete write to a segment of the log.
type logWrite struct {
	name   string
	synced int64 // the bytes before this offset were durable by then
}

type rule struct {
	faultspec.Rule
	matched, fired int64
}

const sector = 512

// errnoTexts are the operating system's texts of the errors that a rule can name.
var errnoTexts = map[string]string{
	"EIO": "input/output error", "ENOSPC": "no space left on device", "EROFS": "read-only file system",
	"EDQUOT": "disk quota exceeded",
}

// set replaces the rules. What waited for the end of a stall continues.
func (d *badDisk) set(rules []faultspec.Rule) {
	d.rules = nil
	for _, r := range rules {
		d.rules = append(d.rules, &rule{Rule: r})
	}
	held := d.held
	d.held = nil
	for _, do := range held {
		d.after(0, do)
	}
}

// meet returns the rule with one of the effects that fires on an operation; nil if none does.
func (d *badDisk) meet(on, name string, effects ...string) *rule {
	for _, r := range d.rules {
		if r.On != on || !r.concerns(name) || !slices.Contains(effects, r.Effect) {
			continue
		}
		r.matched++
		if r.matched <= r.After || r.Count > 0 && r.fired >= r.Count || !d.cluster.share(cmp.Or(r.Probability, 1)) {
			continue
		}
		r.fired++
		d.failed = d.failed || r.Effect != faultspec.EffectDelay
		return r
	}
	return nil
}

// concerns reports whether the rule is for a file, by its name or its path below the data directory.
func (r *rule) concerns(name string) bool {
	if r.Files == "" {
		return true
	}
	below, _ := filepath.Rel(dataDir, name)
	byName, _ := path.Match(r.Files, filepath.Base(name)) // the pattern was validated
	byPath, _ := path.Match(r.Files, below)
	return byName || byPath
}

// fail returns the error of an operation that a rule lets fail.
func (d *badDisk) fail(on, name string) error {
	if r := d.meet(on, name, faultspec.EffectError); r != nil {
		return fmt.Errorf("%s %s: %s", on, name, errnoTexts[cmp.Or(r.Errno, "EIO")])
	}
	return nil
}

// after calls a function when an operation of that duration has ended.
func (d *badDisk) after(duration time.Duration, do func()) {
	for _, on := range [...]string{faultspec.OnWrite, faultspec.OnFsync} {
		if r := d.meet(on, "", faultspec.EffectDelay); r != nil {
			duration += r.Delay
		}
	}
	d.cluster.after(duration, func() {
		for _, r := range d.rules {
			if r.Effect == faultspec.EffectStall && r.On != faultspec.OnRead {
				d.held = append(d.held, do)
				return
			}
		}
		do()
	})
}

// ReadFile implements files.FS.
func (d *badDisk) ReadFile(name string) ([]byte, error) {
	if err := d.fail(faultspec.OnRead, name); err != nil {
		return nil, err
	}
	data, err := d.FS.ReadFile(name)
	if len(data) > 0 && d.meet(faultspec.OnRead, name, faultspec.EffectFlip) != nil {
		data[d.cluster.random.IntN(len(data))] ^= 1 << d.cluster.random.IntN(8)
	}
	return data, err
}

// Open implements files.FS.
func (d *badDisk) Open(name string) (io.ReadCloser, error) {
	data, err := d.ReadFile(name)
	return io.NopCloser(bytes.NewReader(data)), err
}

// Create implements files.FS.
func (d *badDisk) Create(name string) (files.File, error) {
	if err := d.fail(faultspec.OnCreate, name); err != nil {
		return nil, err
	}
	file, err := d.FS.Create(name)
	return &badFile{File: file, disk: d, name: name}, err
}

// OpenFile implements files.FS.
func (d *badDisk) OpenFile(name string) (files.File, error) {
	file, err := d.FS.OpenFile(name)
	return &badFile{File: file, disk: d, name: name}, err
}

// Remove implements files.FS.
func (d *badDisk) Remove(name string) error {
	if err := d.fail(faultspec.OnCreate, name); err != nil {
		return err
	}
	return d.FS.Remove(name)
}

// Rename implements files.FS.
func (d *badDisk) Rename(from, to string) error {
	if err := d.fail(faultspec.OnCreate, to); err != nil {
		return err
	}
	return d.FS.Rename(from, to)
}

// SyncDir implements files.FS.
func (d *badDisk) SyncDir(dir string) error {
	if err := d.fail(faultspec.OnFsync, dir); err != nil {
		return err
	}
	return d.FS.SyncDir(dir)
}

type badFile struct {
	files.File
	disk *badDisk
	name string

	isSynced bool // nothing was written since the last sync
}

func (f *badFile) WriteAt(p []byte, offset int64) (int, error) {
	if err := f.disk.fail(faultspec.OnWrite, f.name); err != nil {
		return 0, err
	}
	whole := len(p) / sector * sector
	if whole > 0 && f.disk.meet(faultspec.OnWrite, f.name, faultspec.EffectTorn) != nil {
		n, err := f.File.WriteAt(p[:f.disk.cluster.random.IntN(whole/sector+1)*sector], offset)
		return n, cmp.Or(err, fmt.Errorf("write %s: %s", f.name, errnoTexts["EIO"]))
	}
	n, err := f.File.WriteAt(p, offset) // package os repeats short writes
	if err == nil && f.isSynced {
		f.disk.lastWrite = logWrite{f.name, offset}
	}
	f.isSynced = false
	return n, err
}

func (f *badFile) Sync() error {
	if err := f.disk.fail(faultspec.OnFsync, f.name); err != nil {
		return err
	}
	if r := f.disk.meet(faultspec.OnFsync, f.name, faultspec.EffectLose); r != nil {
		f.disk.FailSync(errors.New(errnoTexts[cmp.Or(r.Errno, "EIO")]))
		defer f.disk.FailSync(nil)
	}
	err := f.File.Sync()
	f.isSynced = err == nil
	return err
}
