package machines

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/capsize-raft/capsize/internal/run/jsondiff"
)

// buffer keeps a snapshot unless it is too large. It never fails, so the application does not notice that.
type buffer struct {
	data []byte
	size int
}

func (b *buffer) Write(data []byte) (int, error) {
	b.size += len(data)
	if b.size <= maxStateBytes {
		b.data = append(b.data, data...)
	}
	return len(data), nil
}

// content returns the snapshot without a compression by gzip; nil if it is empty or too large.
func (b *buffer) content() []byte {
	data, size := b.data, b.size
	if compressed, err := gzip.NewReader(bytes.NewReader(data)); err == nil {
		data, _ = io.ReadAll(io.LimitReader(compressed, maxStateBytes+1)) // a loader need not read the checksum
		size = max(size, len(data))
	}
	if size > maxStateBytes {
		return nil
	}
	return data
}

// copyingReader keeps what it reads. It reads nothing after an error, because dragonboat's reader returns further bytes
// after its end.
type copyingReader struct {
	source io.Reader
	read   buffer
	err    error
}

func (c *copyingReader) Read(data []byte) (n int, _ error) {
	if c.err == nil {
		n, c.err = io.TeeReader(c.source, &c.read).Read(data)
	}
	return n, c.err
}

// surplus returns for each byte how much more often one snapshot has it than another. That does not depend on the order
// in which the entries of a map were written.
func surplus(a, b []byte) (counts [256]int) {
	for _, value := range a {
		counts[value]++
	}
	for _, value := range b {
		counts[value]--
	}
	return counts
}

func hasSameBytes(a, b []byte) bool { return surplus(a, b) == [256]int{} }

// opaque is the kind of the only difference between snapshots that are not JSON.
const opaque jsondiff.Kind = "the content of "

// stateDifferences compares two snapshots. An array may have been made from a map, so its order does not count.
func stateDifferences(a, b []byte) []jsondiff.Difference {
	counts := surplus(a, b)
	if counts == [256]int{} {
		return nil
	}
	documentA, isJSONA := jsondiff.Parse(a)
	documentB, isJSONB := jsondiff.Parse(b)
	if !isJSONA || !isJSONB {
		return []jsondiff.Difference{{Kind: opaque, A: fmt.Sprint(crc32.ChecksumIEEE(fmt.Append(nil, counts)))}}
	}
	isOrder := func(d jsondiff.Difference) bool { return d.Kind == jsondiff.Order }
	return slices.DeleteFunc(jsondiff.Compare(documentA, documentB), isOrder)
}

// describe returns a difference with both values. whereA and whereB follow them, as in "on n1".
func describe(d jsondiff.Difference, whereA, whereB string) string {
	if d.Kind == opaque {
		return fmt.Sprintf("it has other bytes %s than %s", whereA, whereB)
	}
	a, b := d.Shown()
	return fmt.Sprintf("%s is %s %s and %s %s", d.Place("the value"), a, whereA, b, whereB)
}
