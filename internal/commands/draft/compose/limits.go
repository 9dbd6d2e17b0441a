package compose

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/compression"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/usertext"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// The limits are far above those of real projects. Except for the first, they apply to all files together.
const (
	maxFileBytes     = 1 << 20
	maxFiles         = 100
	maxServices      = 200
	maxValues        = 50_000
	maxExpandedBytes = 4 << 20
)

var errExpandsTooFar = fmt.Errorf("with its aliases and variables it has more than %d values or %d MiB, which is the "+
	"limit", maxValues, maxExpandedBytes>>20)

// ReadText returns the text of a regular file of at most 1 MiB.
func ReadText(path string) (string, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return "", err
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("%s is not a regular file", filepath.Base(path))
	case info.Size() > maxFileBytes:
		return "", fmt.Errorf("%s is larger than %d MiB, which is the limit", filepath.Base(path), maxFileBytes>>20)
	}
	text, err := usertext.ReadFile(path)
	if compression.Of(text) != compression.None {
		return "", fmt.Errorf("%s: %w", filepath.Base(path), compression.ErrCompressed)
	}
	return string(text), err
}

// sizeCheck reads the files of a project before the library does, because the library has almost no limits.
type sizeCheck struct {
	vars          *variables
	seen          map[string]bool
	values, bytes int
	// services are in the order of the files, which the library does not keep.
	services []string
}

// checkFile checks a file and those to which it refers. It leaves cycles to the library, which describes them well.
func (c *sizeCheck) checkFile(path string) error {
	if c.seen[path] {
		return nil
	}
	c.seen[path] = true
	if len(c.seen) > maxFiles {
		return fmt.Errorf("it refers to more than %d files, which is the limit", maxFiles)
	}
	text, err := ReadText(path)
	if err != nil {
		return err
	}
	data, err := yamlfile.ReadAll(bytes.NewBufferString(text))
	if err != nil {
		return err
	}
	for decoder := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return yamlfile.WithCharacter(err, data)
		}
		if err := c.checkDocument(document.Content[0], filepath.Dir(path)); err != nil {
			return err
		}
	}
}

func (c *sizeCheck) checkDocument(root *yaml.Node, dir string) error {
	if err := c.count(root, make(map[*yaml.Node]bool)); err != nil {
		return err
	}
	if err := yamlfile.Expand(root); err != nil {
		return err
	}
	var referred []string
	for pairs := yamlfile.ValueOf(root, "services").Content; len(pairs) >= 2; pairs = pairs[2:] {
		c.services = append(c.services, pairs[0].Value)
		referred = append(referred, c.pathsIn(yamlfile.ValueOf(pairs[1], "extends", "file"), dir)...)
	}
	if len(c.services) > maxServices {
		return fmt.Errorf("it has more than %d services, which is the limit", maxServices)
	}
	for _, included := range yamlfile.ValueOf(root, "include").Content {
		paths := append(c.pathsIn(included, dir), c.pathsIn(yamlfile.ValueOf(included, "path"), dir)...)
		referred = append(referred, paths...)
		// An included project has variables of its own. Reading them here bounds them, and reveals their secrets.
		envFiles := c.pathsIn(yamlfile.ValueOf(included, "env_file"), dir)
		for _, path := range paths {
			envFiles = append(envFiles, filepath.Join(filepath.Dir(path), ".env"))
		}
		for _, path := range envFiles {
			if _, err := c.vars.readFile(path, make(map[string]string)); err != nil {
				return err
			}
		}
	}
	for _, path := range referred {
		if err := c.checkFile(path); err != nil {
			return fmt.Errorf("%s: %w", filepath.Base(path), err)
		}
	}
	return nil
}

// count adds up the values below a node, and follows aliases. The set open has the nodes above it.
func (c *sizeCheck) count(node *yaml.Node, open map[*yaml.Node]bool) error {
	if open[node.Alias] {
		return fmt.Errorf("line %d: the anchor %s contains itself", node.Line, node.Value)
	}
	if node.Alias != nil {
		node = node.Alias
	}
	c.values++
	c.bytes += len(node.Value)
	if c.values > maxValues || c.bytes > maxExpandedBytes {
		return errExpandsTooFar
	}
	open[node] = true
	defer delete(open, node)
	for _, child := range node.Content {
		if err := c.count(child, open); err != nil {
			return err
		}
	}
	return nil
}

// pathsIn returns the absolute paths in a scalar or a list.
func (c *sizeCheck) pathsIn(node *yaml.Node, dir string) (paths []string) {
	scalars := []*yaml.Node{node}
	if node.Kind == yaml.SequenceNode {
		scalars = node.Content
	}
	for _, scalar := range scalars {
		path, err := c.vars.substitute(scalar.Value, c.vars.values.Resolve)
		if err != nil || path == "" {
			continue // The library reports that.
		}
		paths = append(paths, files.Resolve(dir, path))
	}
	return paths
}
