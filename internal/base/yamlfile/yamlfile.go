// Package yamlfile reads the YAML files of users, such as plans, system files, schedules and matrices, so that the same
// limits and conventions apply to all of them.
//
// [Read] returns the text of a file, and [Decode] decodes its document. Top-level keys that begin with "x-" are
// ignored, as in Compose, so they can hold anchors.
package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"sync"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/compression"
	"github.com/capsize-raft/capsize/internal/base/usertext"
)

// maxBytes is the size of the largest file. The longest one that Capsize writes is a schedule with 10,000 steps, which
// has a few MiB.
const maxBytes = 16 << 20

// maxCopies bounds the values that the aliases of a document stand for, because nested aliases multiply.
const maxCopies = 1 << 20

// Extension begins the top-level keys that are ignored.
const Extension = "x-"

var errTooLarge = fmt.Errorf("the file is larger than %d MiB, which is the limit for YAML", maxBytes>>20)

// Read returns what [ReadAll] returns for the file at that path. A pipe can be read only once, so Read remembers its
// text, and returns that to all later calls.
func Read(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil || info.Mode().IsRegular() || info.IsDir() {
		return readFile(path)
	}
	text, err := readerOfPipe(path, info)()
	return bytes.Clone(text), err
}

// pipe is a file that cannot be read twice, with a function that reads it at its first call.
type pipe struct {
	info fs.FileInfo
	read func() ([]byte, error)
}

// pipes has every pipe that the process has read. Only a command line names pipes, so there are few of them.
var pipes struct {
	sync.Mutex
	all []pipe
}

// readerOfPipe returns the same function for all names of a pipe.
func readerOfPipe(path string, info fs.FileInfo) func() ([]byte, error) {
	pipes.Lock()
	defer pipes.Unlock()
	for _, known := range pipes.all {
		if os.SameFile(known.info, info) {
			return known.read
		}
	}
	read := sync.OnceValues(func() ([]byte, error) { return readFile(path) })
	pipes.all = append(pipes.all, pipe{info: info, read: read})
	return read
}

func readFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // only read
	text, err := ReadAll(file)
	if err != nil && !errors.As(err, new(*fs.PathError)) {
		err = &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, err
}

// ReadAll returns a text in UTF-8, unless it is compressed, too large, or in an unknown encoding. It stops at the
// limit, so a pipe need not end.
func ReadAll(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxBytes+1))
	switch {
	case err != nil:
		return nil, err
	case compression.Of(data) != compression.None:
		return nil, compression.ErrCompressed
	case len(data) > maxBytes:
		return nil, errTooLarge
	}
	text, err := usertext.Decode(data)
	if err != nil {
		return nil, err
	}
	if err := usertext.CheckEncoding(text); err != nil {
		return nil, err
	}
	return text, nil
}

// Root refers to the decoder's own tree, so that a change of it is decoded with the lines of the file.
type Root struct{ *yaml.Node }

// UnmarshalYAML keeps the node.
func (r *Root) UnmarshalYAML(node *yaml.Node) error {
	r.Node = node
	return nil
}

// ValueOf returns the value at a path of keys in nested maps. If there is none, the result is a new node that is zero.
func ValueOf(node *yaml.Node, keys ...string) *yaml.Node {
	if len(keys) == 0 {
		return node
	}
	for pairs := node.Content; node.Kind == yaml.MappingNode && len(pairs) >= 2; pairs = pairs[2:] {
		if pairs[0].Value == keys[0] {
			return ValueOf(pairs[1], keys[1:]...)
		}
	}
	return new(yaml.Node)
}

// Expand replaces each alias and each merge key below the root of a document by a copy of what it stands for, and
// removes the keys that begin with [Extension]. Code that looks at the tree then needs to know none of them.
func Expand(root *yaml.Node) error {
	e := expansion{open: make(map[*yaml.Node]bool)}
	expanded, err := e.copyOf(root)
	if err != nil {
		return err
	}
	if expanded.Kind == yaml.MappingNode {
		var kept []*yaml.Node
		for pairs := expanded.Content; len(pairs) >= 2; pairs = pairs[2:] {
			if !strings.HasPrefix(pairs[0].Value, Extension) {
				kept = append(kept, pairs[:2]...)
			}
		}
		expanded.Content = kept
	}
	*root = *expanded
	return nil
}

// expansion is one call of [Expand].
type expansion struct {
	open   map[*yaml.Node]bool // the anchors that are being copied
	copies int                 // of nodes within anchors
}

// copyOf returns a node without aliases and merge keys.
func (e *expansion) copyOf(node *yaml.Node) (*yaml.Node, error) {
	if node.Kind == yaml.AliasNode {
		if e.open[node.Alias] {
			return nil, fmt.Errorf("line %d: the anchor %s contains itself", node.Line, node.Value)
		}
		e.open[node.Alias] = true
		defer delete(e.open, node.Alias)
		return e.copyOf(node.Alias)
	}
	if len(e.open) > 0 {
		e.copies++
	} else if len(node.Content) == 0 {
		return node, nil // its copy would only double the memory
	}
	if e.copies > maxCopies {
		return nil, fmt.Errorf("the aliases stand for more than %d values, which is the limit", maxCopies)
	}
	copied := *node
	copied.Content = make([]*yaml.Node, len(node.Content))
	for i, child := range node.Content {
		var err error
		if copied.Content[i], err = e.copyOf(child); err != nil {
			return nil, err
		}
	}
	if copied.Kind != yaml.MappingNode {
		return &copied, nil
	}
	return &copied, merge(&copied)
}

// merge replaces the merge key of a mapping by the entries that it adds. The mapping's own keys win, and then those of
// the first mapping in a list (yaml.org/type/merge.html).
func merge(mapping *yaml.Node) error {
	var entries, sources []*yaml.Node
	for pairs := mapping.Content; len(pairs) >= 2; pairs = pairs[2:] {
		switch key, value := pairs[0], pairs[1]; {
		case key.Tag != "!!merge":
			entries = append(entries, key, value)
		case value.Kind == yaml.SequenceNode:
			sources = append(sources, value.Content...)
		default:
			sources = append(sources, value)
		}
	}
	has := make(map[string]bool)
	for i := 0; len(sources) > 0 && i < len(entries); i += 2 {
		has[entries[i].Value] = true
	}
	for _, source := range sources {
		if source.Kind != yaml.MappingNode {
			return fmt.Errorf("line %d: << needs keys with values, or a list of them", source.Line)
		}
		for pairs := source.Content; len(pairs) >= 2; pairs = pairs[2:] {
			if !has[pairs[0].Value] {
				has[pairs[0].Value] = true
				entries = append(entries, pairs[:2]...)
			}
		}
	}
	mapping.Content = entries
	return nil
}
