// Package journal decides what an fsync makes durable besides the content of its own file. The disk layer of real runs
// and the kernel of simulated programs both use it. By default, an injected power failure must not discard anything
// that ext4 would keep, because that would accuse a program that is correct on a real disk.
//
// ext4 collects all changes to names and sizes in one running transaction of its journal. An fsync commits the whole
// transaction, but only if its own file has a change in it (fs/ext4/fsync.c). A [Journal] tracks which files do. POSIX
// promises less than ext4, and [DirectorySync] models that weaker promise.
//
// A new rule needs a case in package disktest, which all models of a disk and a real ext4 must pass.
package journal

import "maps"

// Journal tracks which files have changes in the running transaction. F is the type that identifies a file. When in
// doubt it assumes a change, so that nothing is lost that ext4 would keep. The zero value is an empty journal. It is
// not safe for concurrent use.
type Journal[F comparable] struct {
	serial uint64
	// changed holds, for each file and call, the serial number of the latest change that the call has to commit.
	changed map[need[F]]uint64
	// allocating holds the files whose writes need new blocks. ext4 allocates these blocks only when it writes the
	// data, so a commit on behalf of another file does not cover them.
	allocating map[F]bool
	allocated  map[F]blocks
}

// need says that a certain call on a certain file has to commit the transaction.
type need[F comparable] struct {
	file F
	call Call
}

// Call is a way to sync a file.
type Call int

const (
	// Fsync stands for fsync, and for a write with O_SYNC.
	Fsync Call = iota
	// Fdatasync stands for fdatasync, for msync, and for a write with O_DSYNC.
	Fdatasync
	// Directory stands for an fsync or fdatasync of a directory, which always commits the transaction.
	Directory
)

// maxFiles limits the number of files whose blocks are tracked. At the limit the journal forgets all blocks, which is
// safe because later syncs then save more, and never less.
const maxFiles = 10_000

// Touched records a change to the times, the mode or the names of a file. Reading the file does not depend on these, so
// an fsync commits such a change but an fdatasync does not.
func (j *Journal[F]) Touched(file F) {
	if j.changed == nil {
		j.changed = make(map[need[F]]uint64)
		j.allocating = make(map[F]bool)
		j.allocated = make(map[F]blocks)
	}
	j.serial++
	j.changed[need[F]{file, Fsync}] = j.serial
}

// Resized records that a file was created, truncated or preallocated. Its blocks from offset on count as unwritten.
func (j *Journal[F]) Resized(file F, offset int64) {
	j.Touched(file)
	j.changed[need[F]{file, Fdatasync}] = j.serial
	j.allocated[file].removeFrom(offset)
}

// Wrote records a write between two offsets. oldSize is the size of the file before the write.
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

// Sync is a sync in progress. It covers only the changes that were made before it began.
type Sync[F comparable] struct {
	File F
	// Commits is true if the sync commits the transaction, which saves all changes to names and all truncations.
	Commits bool
	serial  uint64
}

// Begin is called when a sync begins, and decides whether it commits the transaction.
func (j *Journal[F]) Begin(file F, call Call) Sync[F] {
	commits := call == Directory || j.allocating[file] || j.changed[need[F]{file, call}] > 0
	return Sync[F]{File: file, Commits: commits, serial: j.serial}
}

// Finish is called when a sync has succeeded. isClean is true if the file has no unsynced data left.
func (j *Journal[F]) Finish(s Sync[F], isClean bool) {
	if isClean {
		delete(j.allocating, s.File)
	}
	if s.Commits {
		maps.DeleteFunc(j.changed, func(_ need[F], serial uint64) bool { return serial <= s.serial })
	}
}

// blocks is a sparse bitmap of the blocks of a file that have been written. Each entry covers 64 blocks.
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
