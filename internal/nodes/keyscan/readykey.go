package keyscan

import (
	"bytes"
	"encoding/base64"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// ReadyKey is the key that a run writes to find out whether the cluster serves. Afterwards it is part of the replicated
// state, so it helps to recognize the files in which a node keeps that state.
const ReadyKey = "capsize-ready"

// MinStateBytes is the smallest size, including file names, at which a directory may hold the state of a node. A
// directory with only a pid file and a lock file is smaller.
const MinStateBytes = 64

// HasReadyKey reports whether content contains [ReadyKey], as plain text or encoded in base64.
func HasReadyKey(content []byte) bool {
	return slices.ContainsFunc(encodedReadyKeys, func(form []byte) bool { return bytes.Contains(content, form) })
}

var encodedReadyKeys = readyKeyForms()

// readyKeyForms returns the plain key and three forms of it in base64, because the encoding depends on where the key
// begins in a group of three bytes.
func readyKeyForms() [][]byte {
	all := [][]byte{[]byte(ReadyKey)}
	for skipped := range 3 {
		rest := []byte(ReadyKey[skipped:])
		all = append(all, base64.StdEncoding.AppendEncode(nil, rest[:len(rest)/3*3]))
	}
	return all
}

// FileHasReadyKey reports whether the first 16 MiB of a file contain [ReadyKey].
func FileHasReadyKey(path string) bool {
	const maxBytes = 16 << 20
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()                      // it was only read
	content, _ := io.ReadAll(io.LimitReader(file, maxBytes)) // a part is searched too
	return HasReadyKey(content)
}

// VisitFiles calls visit for the regular files at or below a path in which a node may have stored the key. It leaves
// out the directories that are skipped, what is unreadable, and everything after the first 50,000 entries.
func VisitFiles(root string, isSkipped func(dir string) bool, visit func(path string)) {
	const maxEntries = 50_000
	visited := 0
	_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error { // it returns no error
		visited++
		switch {
		case visited > maxEntries:
			return fs.SkipAll
		case err != nil:
		case entry.IsDir() && isSkipped(path):
			return fs.SkipDir
		case entry.Type().IsRegular():
			visit(path)
		}
		return nil
	})
}
