package keyscan

import (
	"bytes"
	"encoding/base64"
	"slices"
)

// ReadyKey is the key that every run writes before its clients start, so the state of every node has it.
const ReadyKey = "capsize-ready"

// MinStateBytes is the size, with the names of its files, from which a directory may hold a state. A pid file and a lock
// file have less.
const MinStateBytes = 64

// HasReadyKey reports whether the content of a file has [ReadyKey], as text or within base64.
func HasReadyKey(content []byte) bool {
	return slices.ContainsFunc(encodedReadyKeys, func(form []byte) bool { return bytes.Contains(content, form) })
}

var encodedReadyKeys = readyKeyForms()

// readyKeyForms returns the key, and its base64 for each place that it can have in a group of three bytes.
func readyKeyForms() [][]byte {
	all := [][]byte{[]byte(ReadyKey)}
	for skipped := range 3 {
		rest := []byte(ReadyKey[skipped:])
		all = append(all, base64.StdEncoding.AppendEncode(nil, rest[:len(rest)/3*3]))
	}
	return all
}
