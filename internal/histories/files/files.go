// Package files reads histories in the files that people keep: of any format that Capsize knows, compressed or not, in
// UTF-8 or UTF-16, and the results of a Jepsen test. The content of a file decides the format, never its name.
package files

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/usertext"
	"github.com/capsize-raft/capsize/internal/histories/jepsen"
	"github.com/capsize-raft/capsize/internal/histories/porcupinejson"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// Reader has what a user can say about the reading of a file.
type Reader struct {
	Mapping reading.Mapping
	Sorted  bool // as in [jepsen.Reader]
	// NextTest is as in [jepsen.Reader].
	NextTest func(ended reading.Report) error
	// MayBeCut accepts completions without an invocation, as in [jepsen.Reader].
	MayBeCut bool
	// Initial is as in [jepsen.Reader].
	Initial string
	// ReusesTransactions is as in [jepsen.Reader].
	ReusesTransactions bool
	// Verbatim is as in [jepsen.Reader].
	Verbatim bool
	// Progress is called after every few MiB of text. An error ends the scan. Nil: none.
	Progress func() error
}

// OwnFormat is the format that a [Reader] reports for a history.jsonl.
const OwnFormat = "Capsize's history.jsonl"

// Scan reads the history in a file, or in the directory of a Jepsen test, event by event, and reports how it has read
// it. Drains of queues remain: see [jepsen.WithoutDrains]. Yield must not keep the event. An error names the line.
func (r Reader) Scan(path string, yield func(*histories.Event) error) (reading.Report, error) {
	report, err := r.scan(path, yield)
	if unreadable, ok := errors.AsType[*usertext.Error](err); ok {
		return report, unreadable // The parser has added its own line, but the text is checked ahead of it.
	}
	return report, err
}

func (r Reader) scan(path string, yield func(*histories.Event) error) (report reading.Report, err error) {
	paths, err := inStore(path)
	if err != nil {
		return report, err
	}
	var parts []io.Reader
	for _, path := range paths {
		file, err := os.Open(path)
		if err != nil {
			return report, err
		}
		defer func() { _ = file.Close() }() // only read
		if info, err := file.Stat(); err == nil && info.Size() == 0 && len(paths) > 1 {
			return report, fmt.Errorf("%s is empty, so the operations of that client are missing: copy the file again", path)
		}
		parts = append(parts, file)
	}
	text, err := decoded(io.MultiReader(parts...))
	if err != nil {
		return report, err
	}
	defer func() { _ = text.Close() }() // only read
	head, err := text.peek()
	if err != nil {
		return report, err
	}
	watched := &watcher{text: usertext.Checked(text.Reader), stored: text.stored, progress: r.Progress}
	reader := jepsen.Reader{
		Mapping: r.Mapping, Sorted: r.Sorted, MayBeCut: r.MayBeCut, Initial: r.Initial,
		ReusesTransactions: r.ReusesTransactions, Verbatim: r.Verbatim,
	}
	switch formatOf(head) {
	case capsize:
		report.Format = OwnFormat
		if len(r.Mapping.Operations) > 0 {
			return report, errors.New("a mapping applies only to the histories of other tools")
		}
		err = scanOwn(watched, &report, yield)
		return report, err
	case porcupine:
		return r.scanPorcupine(path, paths[0] != path, watched, yield)
	case jepsenJSON:
		reader.Syntax = jepsen.JSON
	case jepsenLog:
		watched.text = text // A log may quote any output, so its reader checks only the lines with operations.
		reader = jepsen.Reader{
			Syntax: jepsen.Log, Mapping: r.Mapping, NextTest: r.NextTest, Initial: r.Initial, Verbatim: r.Verbatim,
		}
	}
	return reader.Scan(watched, yield)
}

// scanPorcupine reads a history of Porcupine. If path is a directory, it adds the watches of etcd's clients.
func (r Reader) scanPorcupine(
	path string, isDir bool, operations io.Reader, yield func(*histories.Event) error,
) (report reading.Report, err error) {
	reader := porcupinejson.Reader{
		Mapping: r.Mapping, AllClients: isDir, Watches: make(map[string]io.Reader), MayBeCut: r.MayBeCut,
	}
	names, _ := fs.Glob(os.DirFS(path), etcdWatches) // the pattern is valid
	for _, name := range names {
		file, err := os.Open(filepath.Join(path, name))
		if err != nil {
			return report, err
		}
		defer func() { _ = file.Close() }() // only read
		text, err := decoded(file)
		if err != nil {
			return report, fmt.Errorf("%s: %w", name, err)
		}
		defer func() { _ = text.Close() }() // only read
		reader.Watches[name] = &watcher{text: usertext.Checked(text.Reader), stored: text.stored, progress: r.Progress}
	}
	return reader.Scan(operations, yield)
}

func scanOwn(r io.Reader, report *reading.Report, yield func(*histories.Event) error) error {
	s, err := histories.NewScanner(r)
	if err != nil {
		return err
	}
	for s.Next() {
		if err := yield(s.Event()); err != nil {
			return err
		}
	}
	report.Truncated = s.Truncated()
	for _, name := range s.UnknownFields() {
		if report.Input == nil {
			report.Input = make(map[string]string)
		}
		report.Input[name] = reading.Ignore
	}
	return s.Err()
}

// kept are the files of a Jepsen test with its history, the most precise first.
var kept = []string{"history.edn", "history.txt", "jepsen.log"}

const (
	etcdClients = "client-*/operations.json"
	etcdWatches = "client-*/watch.json*" // also compressed
)

// inStore returns the files with the history of a test, if path is the directory of a Jepsen test, or of a robustness
// test of etcd, which has a file for each client.
func inStore(path string) ([]string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		// A client of etcd changes its number after an error, so its file can look like a whole history.
		file, err := filepath.Abs(path)
		if err != nil {
			return nil, err
		}
		test := filepath.Join(file, "..", "..")
		if all := matching(test, etcdClients); len(all) > 1 && slices.Contains(all, file) {
			return nil, fmt.Errorf("these are the operations of one client of etcd: name the directory %s", test)
		}
		return []string{path}, nil
	}
	if found := matching(path, etcdClients); len(found) > 0 {
		return found, nil
	}
	for _, name := range kept {
		if found := matching(path, name+"*"); len(found) > 0 { // also compressed
			return []string{slices.Min(found)}, nil
		}
	}
	return nil, fmt.Errorf("the directory has no history: want %s, as a Jepsen test writes them", strings.Join(kept, ", "))
}

// matching returns the files in a directory that match a pattern. The name of the directory is no part of the pattern,
// because Jepsen names it after the options of the test, which may have brackets.
func matching(dir, pattern string) []string {
	names, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
	for i, name := range names {
		names[i] = filepath.Join(dir, name)
	}
	return names
}

// IsStore reports whether path is a directory with the history of a test by Jepsen or etcd.
func IsStore(path string) bool {
	files, err := inStore(path)
	return err == nil && files[0] != path
}

// format is the form of a history.
type format uint8

const (
	jepsenEDN format = iota
	jepsenJSON
	jepsenLog
	porcupine
	capsize
)

// porcupineField matches a field of Porcupine's events and operations.
var porcupineField = lazy.Compile(`(?i)"(client_?id|input|output)"\s*:|"Kind"\s*:\s*(true|false)`)

// formatOf detects a format by the beginning of a text. Objects of JSON begin with a string, maps of EDN with a
// keyword.
func formatOf(head []byte) format {
	inner := strings.TrimLeft(string(head), " \t\r\n[")
	object, isMap := strings.CutPrefix(inner, "{")
	first, _, _ := strings.Cut(strings.TrimLeft(object, " \t\r\n"), "}")
	switch {
	case isMap && !strings.HasPrefix(first, `"`):
		return jepsenEDN
	case isMap && strings.Contains(first, `"capsize"`):
		return capsize
	case isMap && porcupineField.MatchString(first) && !strings.Contains(first, `"process"`):
		return porcupine
	case isMap, inner == "]":
		return jepsenJSON
	case inner != "" && strings.ContainsAny(inner[:1], "0123456789:"), bytes.Contains(head, []byte("INFO")),
		bytes.Contains(head, []byte("\t:invoke\t")):
		return jepsenLog
	case len(head) == peeked && inner != "" && !strings.ContainsAny(inner[:1], "(#;,"):
		return jepsenLog // a build tool may print much before the first line of Jepsen
	}
	return jepsenEDN
}
