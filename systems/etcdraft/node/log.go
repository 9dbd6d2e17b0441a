package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"

	"go.etcd.io/raft/v3"
)

// diskLog is the file with all the state that this node must not lose: one record for each write that
// the library asks for. The first record of a compacted file is a snapshot with the entries after it.
//
// A record is synced before the next one is written, and before any message that depends on it is sent. So a
// crash can tear only the last record, which is then cut off when the file is opened. Damage before the last
// record is an error.
type diskLog struct {
	path string
	file *os.File
	size int64
}

// recovered is the content of a log, or of some consecutive records.
type recovered struct {
	state    hardState
	snapshot snapshot
	entries  []entry // after the snapshot
}

// headerSize is the size of a record's header: the length of the payload, its checksum, and the checksum of
// these two.
const headerSize = 12

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// openLog opens the log in dir, or creates one.
func openLog(dir string) (*diskLog, recovered, error) {
	l := &diskLog{path: filepath.Join(dir, "raft.log")}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, recovered{}, err
	}
	data, err := os.ReadFile(l.path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, recovered{}, err
	}
	found, size, err := replay(data)
	if err != nil {
		return nil, recovered{}, fmt.Errorf("%s: %w", l.path, err)
	}
	if l.file, err = os.OpenFile(l.path, os.O_RDWR|os.O_CREATE, 0o644); err != nil {
		return nil, recovered{}, err
	}
	l.size = int64(size)
	err = errors.Join(l.file.Truncate(l.size), l.file.Sync(), syncDirectory(dir))
	return l, found, err
}

// replay merges the records. size is the end of the last intact one.
func replay(data []byte) (found recovered, size int, err error) {
	for size < len(data) {
		payload, ok := record(data[size:])
		if !ok {
			if next := nextRecord(data[size+1:]); next >= 0 {
				return found, size, fmt.Errorf("the record at offset %d is damaged, but a later one at %d is intact: this is "+
					"not a torn write", size, size+1+next)
			}
			return found, size, nil
		}
		m, err := decode(payload)
		if err != nil {
			return found, size, fmt.Errorf("the record at offset %d: %w", size, err)
		}
		found.add(m)
		size += headerSize + len(payload)
	}
	return found, size, nil
}

func (r *recovered) add(m message) {
	if s := snapshotOf(m); !raft.IsEmptySnap(s) {
		r.snapshot, r.entries = s, nil
	}
	if state := stateOf(m); !raft.IsEmptyHardState(state) {
		r.state = state
	}
	if len(m.Entries) > 0 {
		// Existing entries from this index on were never committed.
		before := len(r.entries)
		for before > 0 && indexOf(r.entries[before-1]) >= indexOf(m.Entries[0]) {
			before--
		}
		r.entries = append(r.entries[:before], m.Entries...)
	}
}

// record returns the payload of the record at the beginning of data, if it is intact.
func record(data []byte) ([]byte, bool) {
	if len(data) < headerSize || crc32.Checksum(data[:8], castagnoli) != binary.LittleEndian.Uint32(data[8:]) {
		return nil, false
	}
	length, sum := binary.LittleEndian.Uint32(data), binary.LittleEndian.Uint32(data[4:])
	if uint64(len(data)-headerSize) < uint64(length) {
		return nil, false
	}
	payload := data[headerSize : headerSize+int(length)]
	return payload, length > 0 && crc32.Checksum(payload, castagnoli) == sum
}

// nextRecord returns the offset of an intact record, or -1.
func nextRecord(data []byte) int {
	for i := range data {
		if _, ok := record(data[i:]); ok {
			return i
		}
	}
	return -1
}

func frame(m message) ([]byte, error) {
	payload, err := encode(m)
	if err != nil {
		return nil, err
	}
	data := binary.LittleEndian.AppendUint32(make([]byte, 0, headerSize+len(payload)), uint32(len(payload)))
	data = binary.LittleEndian.AppendUint32(data, crc32.Checksum(payload, castagnoli))
	data = binary.LittleEndian.AppendUint32(data, crc32.Checksum(data, castagnoli))
	return append(data, payload...), nil
}

// save makes a record durable. After an error the content of the disk is unknown, and the node must exit.
func (l *diskLog) save(m message) error {
	data, err := frame(m)
	if err != nil {
		return err
	}
	if _, err := l.file.WriteAt(data, l.size); err != nil {
		return err
	}
	l.size += int64(len(data))
	return l.file.Sync()
}

// compact replaces all records by one. After an error the node must exit, because its file may have been replaced.
func (l *diskLog) compact(m message) error {
	data, err := frame(m)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(l.path+".new", os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	if _, err := file.Write(data); err != nil {
		return errors.Join(err, file.Close())
	}
	if err := file.Sync(); err != nil {
		return errors.Join(err, file.Close())
	}
	if err := errors.Join(os.Rename(file.Name(), l.path), syncDirectory(filepath.Dir(l.path))); err != nil {
		return errors.Join(err, file.Close())
	}
	old := l.file
	l.file, l.size = file, int64(len(data))
	return old.Close()
}

// syncDirectory makes the entries of a directory durable.
func syncDirectory(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
