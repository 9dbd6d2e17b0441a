package keyscan

import (
	"bytes"
	"encoding/base64"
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
