package reference

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/diskrules"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/raftnode/files"
	"github.com/capsize-raft/capsize/raftnode/files/crashfs"
)

// badDisk is the disk of a host, with the rules of faults. A node cannot wait within an operation, so what a rule
// delays or stalls holds up the next sync instead.
type badDisk struct {
	*crashfs.FS
	cluster *cluster
	// The rules that let an operation wait are apart from the others, because a sync of the log meets them before it is
	// made. Otherwise its data would be durable while it waits.
	waits, faults diskrules.Set
	owed          diskrules.Verdict // the waits of the operations since the last sync began
	log           string            // the segment that the node appends to
	logHasWaited  bool              // its next sync has met the waits
	failed        bool              // an operation has failed because of a rule since the process started
	held          []func()          // check whether their waits are over, when the rules change

	lastWrite logWrite // is zero after a power failure, which may undo it

	before    func(diskrules.Operation) // is called before each operation; it may be nil
	corrupted bool                      // a fault has changed or lost data that a node may take for durable

	keys   *keyscan.Watcher // nil unless a script runs
	inodes inodes
}

// logWrite is a complete write to a segment of the log.
type logWrite struct {
	name   string
	synced int64 // the bytes before this offset were durable by then
}

// errnoTexts are Linux's texts of the errors that a rule can name, so that a history is the same on every machine.
var errnoTexts = map[syscall.Errno]string{
	syscall.EIO: "input/output error", syscall.ENOSPC: "no space left on device", syscall.EROFS: "read-only file system",
	syscall.EDQUOT: "disk quota exceeded",
}

// set replaces the rules. What waited for one that has ended continues.
func (d *badDisk) set(rules []faultspec.Rule) {
	waits := func(r faultspec.Rule) bool {
		return r.Effect == faultspec.EffectDelay || r.Effect == faultspec.EffectStall
	}
	d.waits = d.waits.Replace(lists.Filter(rules, waits))
	d.faults = d.faults.Replace(slices.DeleteFunc(slices.Clone(rules), waits))
	for _, check := range d.held {
		d.cluster.after(0, check)
	}
	d.held = nil
}

func (d *badDisk) rules() diskrules.Set { return slices.Concat(d.waits, d.faults) }

func (d *badDisk) judge(rules diskrules.Set, o diskrules.Operation) diskrules.Verdict {
	if len(rules) == 0 {
		return diskrules.Verdict{}
	}
	o.File = strings.TrimPrefix(filepath.ToSlash(o.File), dataDir+"/")
	return rules.Judge(o, Epoch.Add(d.cluster.now), d.cluster.random)
}

// meetWaits notes how long an operation would have waited.
func (d *badDisk) meetWaits(o diskrules.Operation) {
	verdict := d.judge(d.waits, o)
	d.owed.Delay += verdict.Delay
	d.owed.Slows = append(d.owed.Slows, verdict.Slows...)
	d.owed.Stalls = append(d.owed.Stalls, verdict.Stalls...)
}

// meet decides what happens to an operation. The error is that of the operation.
func (d *badDisk) meet(o diskrules.Operation) (diskrules.Verdict, error) {
	if d.before != nil {
		d.before(o)
	}
	if d.logHasWaited && o.On == faultspec.OnFsync && o.File == d.log {
		d.logHasWaited = false
	} else {
		d.meetWaits(o)
	}
	verdict := d.judge(d.faults, o)
	d.failed = d.failed || verdict.Errno != 0 || verdict.Torn || verdict.Flip
	d.corrupted = d.corrupted || verdict.Lose || verdict.Flip
	if verdict.Errno != 0 {
		return verdict, fmt.Errorf("%s %s: %s", o.On, o.File, errnoTexts[verdict.Errno])
	}
	return verdict, nil
}

// fail is like meet for an operation without data.
func (d *badDisk) fail(on, name string) error {
	_, err := d.meet(diskrules.Operation{On: on, File: name})
	return err
}

// syncLogAfter is like after, for a function that syncs the log.
func (d *badDisk) syncLogAfter(duration time.Duration, sync func()) {
	d.cluster.after(duration, func() {
		d.meetWaits(diskrules.Operation{On: faultspec.OnFsync, File: d.log})
		d.logHasWaited = true
		d.afterWaits(sync)
	})
}

// after calls a function when an operation of that duration has ended.
func (d *badDisk) after(duration time.Duration, do func()) {
	d.cluster.after(duration, func() { d.afterWaits(do) })
}

// afterWaits calls a function when the waits of the operations so far are over, or their rules have ended.
func (d *badDisk) afterWaits(do func()) {
	owed := d.owed
	d.owed = diskrules.Verdict{}
	if len(owed.Stalls) == 0 && len(owed.Slows) == 0 {
		do()
		return
	}
	due := d.cluster.now + owed.Delay
	done := false
	var check func()
	check = func() {
		isDelayed := d.cluster.now < due && d.waits.HasAny(owed.Slows)
		switch {
		case done:
		case isDelayed || d.waits.HasAny(owed.Stalls):
			d.held = append(d.held, check)
		default:
			done = true
			do()
		}
	}
	d.cluster.at(due, check)
	check()
}

// ReadFile implements files.FS.
func (d *badDisk) ReadFile(name string) ([]byte, error) {
	data, err := d.FS.ReadFile(name)
	if err != nil {
		return nil, err
	}
	verdict, err := d.meet(diskrules.Operation{On: faultspec.OnRead, File: name, Size: int64(len(data)), Data: true})
	if err != nil {
		return nil, err
	}
	if verdict.Flip {
		bit := int(verdict.Cut * float64(8*len(data)))
		data[bit/8] ^= 1 << (bit % 8)
	}
	return data, nil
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
	defer d.keys.NamesChanged()
	return d.opened(file, name), err
}

// OpenFile implements files.FS.
func (d *badDisk) OpenFile(name string) (files.File, error) {
	file, err := d.FS.OpenFile(name)
	return d.opened(file, name), err
}

func (d *badDisk) opened(file files.File, name string) *badFile {
	if filepath.Ext(name) == ".wal" {
		d.log = name
	}
	return &badFile{File: file, disk: d, name: name, inode: d.inodes.of(name)}
}

// Remove implements files.FS.
func (d *badDisk) Remove(name string) error {
	if err := d.fail(faultspec.OnCreate, name); err != nil {
		return err
	}
	defer d.keys.NamesChanged()
	delete(d.inodes.byName, name)
	return d.FS.Remove(name)
}

// Rename implements files.FS.
func (d *badDisk) Rename(from, to string) error {
	if err := d.fail(faultspec.OnCreate, to); err != nil {
		return err
	}
	defer d.keys.NamesChanged()
	d.inodes.set(to, d.inodes.of(from))
	delete(d.inodes.byName, from)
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
	disk  *badDisk
	name  string
	inode uint64

	isSynced bool // nothing was written since the last sync
}

// WriteAt continues after a short write, as package os does.
func (f *badFile) WriteAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) && err == nil {
		var written int
		written, err = f.writeOnce(p[n:], offset+int64(n))
		n += written
	}
	if err == nil && f.isSynced {
		f.disk.lastWrite = logWrite{f.name, offset}
	}
	f.isSynced = false
	return n, err
}

func (f *badFile) writeOnce(p []byte, offset int64) (int, error) {
	o := diskrules.Operation{On: faultspec.OnWrite, File: f.name, Offset: offset, Size: int64(len(p)), Data: true}
	verdict, err := f.disk.meet(o)
	if err != nil {
		return 0, err
	}
	if verdict.Keep > 0 {
		p = p[:verdict.Keep]
	}
	n, err := f.File.WriteAt(p, offset)
	f.noteKeys(offset, offset+int64(len(p)))
	if err == nil && verdict.Torn {
		return n, fmt.Errorf("write %s: %s", f.name, errnoTexts[syscall.EIO])
	}
	return n, err
}

func (f *badFile) Sync() error {
	verdict, err := f.disk.meet(diskrules.Operation{On: faultspec.OnFsync, File: f.name})
	keys := f.disk.keys.BeginSync(f.inode)
	switch {
	case verdict.Lose:
		keys.Lose()
		f.disk.FailSync(err)
		defer f.disk.FailSync(nil)
	case err != nil:
		return err
	}
	err = f.File.Sync()
	f.isSynced = err == nil
	if err == nil {
		keys.Finish()
	}
	return err
}
