// Package edit inserts calls to hooks into the source of a Go package. An [Edit] finds its place by searching for a
// piece of text. It adds no line, so stack traces keep their line numbers. [Apply] makes either all edits or none, so a
// library whose source has changed never gets only a part of a hook.
package edit

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
)

// Edit replaces each occurrence of Old in File with New.
type Edit struct {
	File, Old, New string
	// Methods lists the methods that must each contain Old. The edit fails otherwise, because a hook that sees only
	// some events of a kind would cause false alarms.
	Methods []string

	// isLimited is true if the edit changes nothing outside of Methods.
	isLimited bool
}

// Replace returns an edit that replaces old with code.
func Replace(file, old, code string) Edit { return Edit{File: file, Old: old, New: code} }

// Before returns an edit that inserts the statement code before anchor.
func Before(file, anchor, code string) Edit { return Replace(file, anchor, code+"; "+anchor) }

// After returns an edit that inserts code after anchor.
func After(file, anchor, code string) Edit { return Replace(file, anchor, anchor+" "+code) }

// Requires returns an edit that changes nothing, but fails if the file lacks text. It checks that the variables exist
// which the code of another edit uses.
func Requires(file, text string) Edit { return Replace(file, text, text) }

// In returns a copy of the edit that fails unless each of the given methods contains its text. It still applies to the
// whole file.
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

// Files maps the paths of changed and added files to their contents.
type Files map[string][]byte

// Apply returns a copy of files with the edits applied, and writes nothing to disk. If an edit names a file that is not
// in the map yet, Apply reads it from dir.
func Apply(files Files, dir string, edits []Edit) (Files, error) {
	files = maps.Clone(files)
	for _, e := range edits {
		path := filepath.Join(dir, e.File)
		text, read := files[path]
		if !read {
			text, _ = os.ReadFile(path) // If the file is missing, the edit reports that it lacks the text.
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
		originals[path], _ = os.ReadFile(path) // The original of a new file is nil, so undo removes it.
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
