package rundir

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/tracefile"
)

// The inventory says how many lines the files of a run had when the run was first judged. A file that has lost lines
// since then can look complete, and some checkers conclude from a missing line that an event did not happen.
//
// Traces and records of fsyncs also have checksums, because one wrong digit in them contradicts the other lines.

const inventoryFile = "inventory.json"

// inventory has the files of a run by their role, such as "n1/trace". A trace may thus be decompressed or renamed.
type inventory map[string]inventoryEntry

type inventoryEntry struct {
	Path  string `json:"path" mask:"-"` // in the run directory
	Lines int    `json:"lines"`
	// Checksums has a CRC-32 for each block of lines, so that the lines before a damaged block remain evidence.
	Checksums []byte `json:"checksums,omitempty"`
}

const (
	blockLines        = 64
	maxInventoryBytes = 4 << 30 // of one file, because a small compressed file can have endless lines
)

// evidenceFile is a file that checkers read.
type evidenceFile struct {
	path        string
	checksummed bool
}

func (r *Run) evidenceFiles() map[string]evidenceFile {
	files := map[string]evidenceFile{"history": {path: r.Dir.History()}}
	for role, paths := range map[string]map[string]string{
		"trace": r.Traces, "fsyncs": r.Fsyncs, "log": r.Logs, "messages": r.Messages,
	} {
		for node, path := range paths {
			files[node+"/"+role] = evidenceFile{path, role == "trace" || role == "fsyncs"}
		}
	}
	for node, paths := range r.Assertions {
		for _, path := range paths {
			files[node+"/"+filepath.Base(path)] = evidenceFile{path: path}
		}
	}
	return files
}

// SaveInventory writes the inventory of a run that has ended, unless it has one.
func (r *Run) SaveInventory() error {
	path := filepath.Join(string(r.Dir), inventoryFile)
	if _, err := os.Stat(path); err == nil || r.Facts.Ended.IsZero() {
		return nil
	}
	all := make(inventory)
	for role, file := range r.evidenceFiles() {
		entry := file.measure(math.MaxInt)
		entry.Path, _ = filepath.Rel(string(r.Dir), file.path) // Load has joined the two
		all[role] = entry
	}
	return WriteJSON(path, all)
}

// findDamage compares the files with the inventory, if there is one. Lines that were appended are no damage.
func (r *Run) findDamage() error {
	var all inventory
	if err := ReadJSON(filepath.Join(string(r.Dir), inventoryFile), &all); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	r.Damaged = make(map[string]checkers.Damage)
	files := r.evidenceFiles()
	for role, was := range all {
		file, exists := files[role]
		if !exists {
			r.Damaged[filepath.Join(string(r.Dir), was.Path)] = checkers.Damage{Why: was.Path + " is missing"}
		} else if damage, damaged := was.compare(file.measure(was.Lines)); damaged {
			r.Damaged[file.path] = damage
		}
	}
	return nil
}

// HistoryCut reports whether the end of the history may be missing. A real run without problems ends with final reads.
func (r *Run) HistoryCut() bool {
	_, damaged := r.Damaged[r.Dir.History()]
	isFinal := func(e histories.Event) bool { return e.Final }
	if damaged || r.History.Truncated != "" || r.Facts.Ended.IsZero() {
		return true
	}
	// A simulator saves its history at the end of the test, but writes the logs all the time.
	hasHung := slices.ContainsFunc(r.Facts.Failures, func(p Problem) bool { return p.Kind == NodeHung })
	wasKilled := r.Facts.InVirtualTime() && (r.Facts.Interrupted || hasHung)
	mustBeComplete := !r.Facts.Virtual && len(r.Facts.Problems) == 0
	return (wasKilled || mustBeComplete) && !slices.ContainsFunc(r.History.Events, isFinal)
}

// compare returns the damage of a file that is now as another entry describes it.
func (was inventoryEntry) compare(now inventoryEntry) (damage checkers.Damage, damaged bool) {
	if now.Lines == was.Lines && bytes.Equal(now.Checksums, was.Checksums) {
		return damage, false
	}
	same := 0
	for same < min(len(now.Checksums), len(was.Checksums)) && now.Checksums[same] == was.Checksums[same] {
		same++
	}
	damage.IntactLines = same / crc32.Size * blockLines
	damage.Why = fmt.Sprintf("%s has changed in lines %d to %d", was.Path, damage.IntactLines+1,
		min(damage.IntactLines+blockLines, was.Lines))
	if now.Lines < was.Lines {
		damage.Why = fmt.Sprintf("%s ends after line %d, but had %d lines", was.Path, now.Lines, was.Lines)
	}
	return damage, true
}

// measure reads the complete lines of a file, up to a limit. What cannot be read is not counted.
func (f evidenceFile) measure(maxLines int) (entry inventoryEntry) {
	file, err := tracefile.Open(context.Background(), f.path) // it also reads files that are not compressed
	if err != nil {
		return entry
	}
	defer func() { _ = file.Close() }() // only read
	var sum, ofCompleteLines uint32
	lines := bufio.NewReaderSize(io.LimitReader(file, maxInventoryBytes), 64<<10)
	for entry.Lines < maxLines {
		part, err := lines.ReadSlice('\n')
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			break
		}
		// Line ends do not count, because a copy to another system may convert them.
		sum = crc32.Update(sum, crc32.IEEETable, bytes.TrimRight(part, "\r\n"))
		if err != nil {
			continue
		}
		entry.Lines++
		ofCompleteLines = sum
		if f.checksummed && entry.Lines%blockLines == 0 {
			entry.Checksums = binary.BigEndian.AppendUint32(entry.Checksums, sum)
		}
	}
	if f.checksummed && entry.Lines%blockLines != 0 {
		entry.Checksums = binary.BigEndian.AppendUint32(entry.Checksums, ofCompleteLines)
	}
	return entry
}
