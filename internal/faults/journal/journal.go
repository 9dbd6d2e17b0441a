// Package journal decides what an fsync makes durable besides the content of its own file. The disk layer of real runs
// and the kernel of simulated programs apply the same decisions.
//
// ext4 collects all changes of names and sizes in one transaction of its journal. An fsync commits that transaction
// only if its own file needs it (fs/ext4/fsync.c), which a [Journal] keeps track of. POSIX promises less: see
// [DirectorySync].
package journal

import "maps"

// Journal knows which files have changes in the running transaction. F identifies a file. Where it cannot know, it
// assumes a change, so that nothing is lost that ext4 would keep. The zero value has no changes and knows no file. It
// is not safe for concurrent use.
type Journal[F comparable] struct {
	serial  uint64
	changed map[need[F]]uint64 // the serial number of the latest change that is not committed
	// allocating has the files whose writes need new blocks. ext4 allocates these only when it writes the data, so the
	// commit for another file does not cover them.
	allocating map[F]bool
	allocated  map[F]blocks
}

// need is a call for a file that has to commit the transaction.
type need[F comparable] struct {
	file F
	call Call
}

// Call is a way to sync a file.
type Call int

// The calls.
const (
	Fsync     Call = iota // also a write with O_SYNC
	Fdatasync             // also a write with O_DSYNC, and msync
	Directory             // either of them for a directory, which always commits
)

// maxFiles bounds the files whose blocks are known. At the bound all of them are forgotten.
const maxFiles = 10_000

// Touched notes a change that reading a file does not depend on: that of its times, its mode or its names.
func (j *Journal[F]) Touched(file F) {
	if j.changed == nil {
		j.changed = make(map[need[F]]uint64)
		j.allocating = make(map[F]bool)
		j.allocated = make(map[F]blocks)
	}
	j.serial++
	j.changed[need[F]{file, Fsync}] = j.serial
}

// Resized notes that a file was created, truncated or preallocated, so that it may have no blocks from an offset on.
func (j *Journal[F]) Resized(file F, offset int64) {
	j.Touched(file)
	j.changed[need[F]{file, Fdatasync}] = j.serial
	j.allocated[file].removeFrom(offset)
}

// Wrote notes a write between two offsets of a file that had oldSize bytes.
func (j *Journal[F]) Wrote(file F, from, to, oldSize int64) {
	j.Touched(file)
	if j.allocated[file] == nil {
		if len(j.allocated) == maxFiles {
			clear(j.allocated)
		}
		j.allocated[file] = make(blocks)
	}
	fillsHole := j.allocated[file].add(from, to)
	if fillsHole || to > oldSize {
		j.allocating[file] = true
	}
}

// Sync is a call that has begun. It covers only the changes before that.
type Sync[F comparable] struct {
	File    F
	Commits bool // it saves the changes of all names, and the truncations of all files
	serial  uint64
}

// Begin is called when a sync begins.
func (j *Journal[F]) Begin(file F, call Call) Sync[F] {
	commits := call == Directory || j.allocating[file] || j.changed[need[F]{file, call}] > 0
	return Sync[F]{File: file, Commits: commits, serial: j.serial}
}

// Finish is called when a sync has succeeded. isClean reports that the file has no unsynced data left.
func (j *Journal[F]) Finish(s Sync[F], isClean bool) {
	if isClean {
		delete(j.allocating, s.File)
	}
	if s.Commits {
		maps.DeleteFunc(j.changed, func(_ need[F], serial uint64) bool { return serial <= s.serial })
	}
}

// blocks is the set of the blocks of a file that were written, as words with a bit for each.
type blocks map[int64]uint64

const (
	blockSize     = 4096
	blocksPerWord = 64
)

// add adds the blocks between two offsets, and reports whether one of them is new.
func (b blocks) add(from, to int64) (grew bool) {
	for block := from / blockSize; block*blockSize < to; block++ {
		bit := uint64(1) << (block % blocksPerWord)
		grew = grew || b[block/blocksPerWord]&bit == 0
		b[block/blocksPerWord] |= bit
	}
	return grew
}

// removeFrom removes the blocks that begin at or after an offset.
func (b blocks) removeFrom(offset int64) {
	first := (offset + blockSize - 1) / blockSize
	for word := range b {
		kept := min(max(first-word*blocksPerWord, 0), blocksPerWord)
		b[word] &= 1<<kept - 1
	}
}
