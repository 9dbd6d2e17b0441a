package keyscan

import (
	"bytes"
	"cmp"
	"errors"
	"hash/crc32"
	"io"
	"slices"
	"time"
)

// file holds what the watcher knows about the content of one file.
type file struct {
	// number is reported as [Change].File. It is 0 until a key is found in the file.
	number int
	// isOld is true if the file existed before the watcher was created.
	isOld bool
	// isNew is true if the file has been listed, but has not yet been read or skipped.
	isNew bool

	// info is the metadata that the file had when it was last read.
	info Info
	// changed is when the watcher last saw the metadata change, and read is when it last read the file.
	changed, read time.Duration
	// isSilent is true if the content has ever changed without the metadata, as happens with a memory-mapped file.
	isSilent bool

	// sums maps the offset of each block that is not all zeros to its checksum. It is nil until the file is first read
	// or written.
	sums map[int64]uint64
	// matches lists the occurrences of keys, sorted by offset.
	matches []match
	// counts holds the number of matches for each key.
	counts map[Key]int
	// touched lists the keys whose counts have changed since the last call of [file.settle].
	touched []Key
	// keys holds the keys that are recorded as stored in the file.
	keys     map[Key]bool
	unsynced []Key
}

// match is an occurrence of a key.
type match struct {
	offset int64
	key    Key
}

const (
	blockSize = 4 << 10
	// chunkSize is the number of bytes that are read at a time.
	chunkSize = 64 << 10
	// maxFileBytes limits how much of a file is read, not counting its holes. A script writes far less.
	maxFileBytes = 16 << 20
	// maxMatches limits the number of matches in one file.
	maxMatches = 1 << 20

	// unknownSum differs from every 32-bit checksum, so a block with this sum is always searched again.
	unknownSum = 1 << 32

	// timestampPrecision is the coarsest resolution of file times on Linux.
	timestampPrecision = 10 * time.Millisecond
	// maxUnread is the longest time for which polls skip a file that has ever changed.
	maxUnread = time.Second
)

var zeros [blockSize]byte

func (f *file) looksLike(info Info) bool {
	return info.Size == f.info.Size && info.Changed == f.info.Changed
}

// needsPoll reports whether a poll should read the file. The metadata does not show every change, so a file that has
// changed once is read again at growing intervals.
func (f *file) needsPoll(info Info, now time.Duration) bool {
	isDue := f.sums != nil && now-f.read >= min(4*(f.read-f.changed), maxUnread)
	return f.isNew || !f.looksLike(info) || f.isSilent || isDue
}

// forgetSums makes the next [Watcher.readAll] search the blocks between two offsets.
func (f *file) forgetSums(from, to int64) {
	if f.sums == nil {
		f.sums = make(map[int64]uint64)
	}
	for block := from / blockSize * blockSize; block < to; block += blockSize {
		f.sums[block] = unknownSum
	}
}

// readAll searches the blocks of a file whose checksums have changed, and reports whether there were any. after is the
// earliest time at which they can have changed.
func (w *Watcher) readAll(f *file, content io.ReaderAt, after time.Duration) (hasChanged bool) {
	sums := w.sumsOf(content)
	var changed []int64
	for block, sum := range sums {
		if former, had := f.sums[block]; !had || former != sum {
			changed = append(changed, block)
		}
	}
	for block := range f.sums {
		if _, has := sums[block]; !has {
			changed = append(changed, block)
		}
	}
	f.sums = sums
	slices.Sort(changed)
	for _, block := range changed {
		w.search(f, content, block, block+blockSize)
	}
	w.record(f, after)
	return len(changed) > 0
}

// sparse is implemented by a file that knows where it has no data, as in the preallocated part of a log.
type sparse interface {
	// dataFrom returns the first range with data that ends after an offset. It is empty if there is none.
	dataFrom(offset int64) (from, to int64)
}

// sumsOf returns the checksum of each block that is not all zeros, by the offset of the block.
func (w *Watcher) sumsOf(content io.ReaderAt) map[int64]uint64 {
	sums := make(map[int64]uint64)
	var offset, total int64
	for {
		length := int64(chunkSize)
		if file, is := content.(sparse); is {
			from, to := file.dataFrom(offset)
			if from >= to {
				return sums
			}
			offset = from / blockSize * blockSize
			length = min(length, (to-offset+blockSize-1)/blockSize*blockSize)
		}
		data := w.readAt(content, offset, length)
		if total >= maxFileBytes && len(data) > 0 {
			w.partial = true
			return sums
		}
		for block := range slices.Chunk(data, blockSize) {
			if !bytes.Equal(block, zeros[:len(block)]) {
				sums[offset] = uint64(crc32.ChecksumIEEE(block))
			}
			offset += blockSize
		}
		if int64(len(data)) < length {
			return sums
		}
		total += length
	}
}

// readAt reads length bytes, or fewer at the end of the file. The result is valid only until the next call, which
// reuses the buffer.
func (w *Watcher) readAt(content io.ReaderAt, offset, length int64) []byte {
	w.buffer = slices.Grow(w.buffer[:0], int(length))
	n, err := content.ReadAt(w.buffer[:length], offset)
	w.partial = w.partial || err != nil && !errors.Is(err, io.EOF)
	w.work += int64(n)
	return w.buffer[:n]
}

// search updates the matches that depend on the bytes between two offsets.
func (w *Watcher) search(f *file, content io.ReaderAt, from, to int64) {
	from, to = from-maxReach, to+maxReach
	begin := max(0, from-maxReach)
	var found []match
	find(w.readAt(content, begin, to+maxReach-begin), func(at int, key Key) {
		if offset := begin + int64(at); from <= offset && offset < to {
			found = append(found, match{offset, key})
		}
	})
	if len(f.matches)+len(found) > maxMatches {
		w.partial = true
		return
	}
	f.replace(f.position(from), f.position(to), found)
}

// position returns the number of matches before an offset.
func (f *file) position(offset int64) int {
	i, _ := slices.BinarySearchFunc(f.matches, offset, func(m match, at int64) int { return cmp.Compare(m.offset, at) })
	return i
}

// replace puts found in place of f.matches[from:to], and updates the counts of the keys.
func (f *file) replace(from, to int, found []match) {
	if slices.Equal(f.matches[from:to], found) {
		return
	}
	if f.counts == nil {
		f.counts = make(map[Key]int)
		f.keys = make(map[Key]bool)
	}
	for _, m := range f.matches[from:to] {
		f.counts[m.key]--
		f.touched = append(f.touched, m.key)
	}
	for _, m := range found {
		f.counts[m.key]++
		f.touched = append(f.touched, m.key)
	}
	f.matches = slices.Replace(f.matches, from, to, found...)
}

// settle returns the keys that the file has gained and lost since the last call.
func (f *file) settle() (stored, gone []Key) {
	for _, key := range f.touched {
		switch has := f.counts[key] > 0; {
		case has && !f.keys[key]:
			stored = append(stored, key)
			f.keys[key] = true
		case !has && f.keys[key]:
			gone = append(gone, key)
			delete(f.keys, key)
		}
	}
	f.touched = f.touched[:0]
	return stored, gone
}

// takeUnsynced removes the given keys from f.unsynced, and returns the ones that it has found there.
func (f *file) takeUnsynced(keys []Key) (taken []Key) {
	set := KeysOf(keys...)
	f.unsynced = slices.DeleteFunc(f.unsynced, func(key Key) bool {
		if set.Has(key) {
			taken = append(taken, key)
		}
		return set.Has(key)
	})
	return taken
}
