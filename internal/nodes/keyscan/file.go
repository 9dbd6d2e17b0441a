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

// file is what is known of the content of one file.
type file struct {
	number int  // see [Change].File; 0 until it has a key
	isOld  bool // see [Change].Old
	isNew  bool // it has been listed, but not yet read or passed over

	info          Info          // when it was last read
	changed, read time.Duration // when info last differed, and when it was last read
	isSilent      bool          // it has changed although info did not, as a mapped file does

	sums     map[int64]uint64 // of the blocks that have other bytes than zeros, by offset; nil until it changes
	matches  []match          // in the order of their offsets
	counts   map[Key]int      // of the matches
	touched  []Key            // whose counts have changed since [file.settle]
	keys     map[Key]bool     // as they were recorded
	unsynced []Key
}

// match is an occurrence of a key.
type match struct {
	offset int64
	key    Key
}

const (
	blockSize = 4 << 10
	chunkSize = 64 << 10 // that is read at a time
	// maxFileBytes is how much of a file is read at most, without its holes. A script writes far less.
	maxFileBytes = 16 << 20
	maxMatches   = 1 << 20 // in one file

	unknownSum = 1 << 32 // differs from every checksum

	timestampPrecision = 10 * time.Millisecond // of the times of files on Linux, at worst
	maxUnread          = time.Second           // how long a file that has ever changed is not read at most
)

var zeros [blockSize]byte

func (f *file) looksLike(info Info) bool {
	return info.Size == f.info.Size && info.Changed == f.info.Changed
}

// needsPoll reports whether a poll should read the file. A description does not show every change, so a file that has
// changed is read again at growing intervals.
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

// readAll searches the blocks of a file that have changed since a time, and reports whether there were any.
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

// sumsOf returns the checksums of the blocks that have other bytes than zeros.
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

// readAt returns bytes that are valid until the next call. They are fewer than length at the end of the file.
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

// replace replaces the matches between two positions.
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

// takeUnsynced removes some keys from the unsynced ones, and returns those that were among them.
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
