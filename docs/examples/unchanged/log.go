package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
)

// record is a line of the log file: the term and the vote, and entries that replace those from an index on.
type record struct {
	Term, Vote, From int
	Entries          []Entry
}

// line protects a record against a torn write.
type line struct {
	Sum    uint32
	Record json.RawMessage
}

var logFile *os.File

// openLog restores the state of the node, and removes what follows the last complete record.
func openLog() (err error) {
	if err := os.MkdirAll(*dataDir, 0o755); err != nil {
		return err
	}
	if logFile, err = os.OpenFile(filepath.Join(*dataDir, "log"), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644); err != nil {
		return err
	}
	text, err := io.ReadAll(logFile)
	valid := 0
	for {
		first, _, complete := bytes.Cut(text[valid:], []byte("\n"))
		var l line
		var r record
		if !complete || json.Unmarshal(first, &l) != nil || crc32.ChecksumIEEE(l.Record) != l.Sum ||
			json.Unmarshal(l.Record, &r) != nil {
			// A killed process may have left a record that is not durable yet.
			return errors.Join(err, logFile.Truncate(int64(valid)), logFile.Sync())
		}
		term = r.Term
		vote = r.Vote
		entries = append(entries[:r.From], r.Entries...)
		valid += len(first) + 1
	}
}

// persist writes the term, the vote, and the entries from an index on.
func persist(from int) {
	text, err := json.Marshal(record{term, vote, from, entries[from:]})
	check(err)
	check(json.NewEncoder(logFile).Encode(line{crc32.ChecksumIEEE(text), text}))
	if *syncs {
		check(logFile.Sync())
	}
}
