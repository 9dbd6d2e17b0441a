// Package edit adds calls of hooks to the source of a Go package. An [Edit] finds its place by a text, and adds no
// line, so stack traces keep their line numbers. [Apply] makes either all edits or none.
package edit

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
)

// Edit replaces each occurrence of a text in a file.
type Edit struct {
	File, Old, New string
	// Methods must each have the text, because a hook that sees only some events of a kind would cause false alarms.
	Methods []string

	isLimited bool // to Methods
}

// Replace returns the edit that replaces a text.
func Replace(file, old, code string) Edit { return Edit{File: file, Old: old, New: code} }

// Before returns the edit that puts a statement before a text.
func Before(file, anchor, code string) Edit { return Replace(file, anchor, code+"; "+anchor) }

// After returns the edit that puts code after a text.
func After(file, anchor, code string) Edit { return Replace(file, anchor, anchor+" "+code) }

// Requires changes nothing. Its text has the variables that the code of another edit uses.
func Requires(file, text string) Edit { return Replace(file, text, text) }

// In returns an edit whose text must be in each of some methods.
func (e Edit) In(methods ...string) Edit {
	e.Methods = methods
	return e
}

// OnlyIn is like [Edit.In], but leaves the rest of the file unchanged.
func (e Edit) OnlyIn(methods ...string) Edit {
	e.isLimited = true
	return e.In(methods...)
}

func (e Edit) apply(source string) (string, error) {
	if !strings.Contains(source, e.Old) {
		return "", fmt.Errorf("its file %s lacks the text %q, at which Capsize adds code", e.File, e.Old)
	}
	for _, method := range e.Methods {
		name := ") " + method + "("
		head, rest, _ := strings.Cut(source, name)
		body, _, _ := strings.Cut(rest, "\n}")
		if !strings.Contains(body, e.Old) {
			return "", fmt.Errorf("its method %s in %s lacks the text %q, at which Capsize adds code", method, e.File, e.Old)
		}
		if e.isLimited {
			source = head + name + strings.ReplaceAll(body, e.Old, e.New) + rest[len(body):]
		}
	}
	if e.isLimited {
		return source, nil
	}
	return strings.ReplaceAll(source, e.Old, e.New), nil
}

// Files has the texts of changed and added files, by their paths.
type Files map[string][]byte

// Apply returns a copy of some files with edits. It reads those that are missing from a directory.
func Apply(files Files, dir string, edits []Edit) (Files, error) {
	files = maps.Clone(files)
	for _, e := range edits {
		path := filepath.Join(dir, e.File)
		text, read := files[path]
		if !read {
			text, _ = os.ReadFile(path) // a missing file lacks the text, too
		}
		edited, err := e.apply(string(text))
		if err != nil {
			return nil, err
		}
		files[path] = []byte(edited)
	}
	return files, nil
}

// Write writes the files. undo restores what was there before, and is nil if there are no files.
func (f Files) Write() (undo func() error, err error) {
	if len(f) == 0 {
		return nil, nil
	}
	originals := make(Files)
	for path, text := range f {
		originals[path], _ = os.ReadFile(path) // nil for an added file
		if err := os.WriteFile(path, text, 0o644); err != nil {
			return nil, fmt.Errorf("add code to the library: %w", err)
		}
	}
	return originals.restore, nil
}

func (f Files) restore() error {
	var problems []error
	for path, text := range f {
		if text == nil {
			problems = append(problems, os.Remove(path))
		} else {
			problems = append(problems, os.WriteFile(path, text, 0o644))
		}
	}
	return errors.Join(problems...)
}
