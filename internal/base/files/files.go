// Package files has the operations on files for which package os has no function.
package files

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// Exists reports whether a file or directory can be found at path.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Tail returns the last maxBytes bytes of the file at path, but nothing before the offset from.
func Tail(path string, from, maxBytes int64) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }() // it was only read
	return TailOf(file, from, maxBytes)
}

// TailOf is like Tail for an open file, whose offset it does not change.
func TailOf(file *os.File, from, maxBytes int64) (string, error) {
	info, err := file.Stat()
	if err != nil {
		return "", err
	}
	from = max(from, info.Size()-maxBytes)
	data, err := io.ReadAll(io.NewSectionReader(file, from, max(0, info.Size()-from)))
	return string(data), err
}

// Replace lets write fill a temporary file, and renames that to path. So no process sees an incomplete file, and a
// program that runs from the old file keeps it.
func Replace(path string, mode os.FileMode, write func(io.Writer) error) error {
	return replace(path, 0o600, func(out *os.File) error { return errors.Join(write(out), out.Chmod(mode)) })
}

// WriteFile replaces a file atomically, so that a full disk never leaves a part of it. Several processes may write the
// same file at once. Unlike [Replace], it respects the user's umask.
func WriteFile(path string, data []byte) error {
	err := replace(path, 0o644, func(out *os.File) error {
		_, err := out.Write(data)
		return err
	})
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// replace fills a new file, which it creates with a mode before the umask, and then renames it to path.
func replace(path string, mode os.FileMode, write func(*os.File) error) error {
	out, err := os.OpenFile(path+".new"+rand.Text()[:10], os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	if err = errors.Join(write(out), out.Close()); err == nil {
		err = os.Rename(out.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(out.Name()))
	}
	return nil
}

// Create writes a file that must not exist yet, and creates its directory.
func Create(path string, mode os.FileMode, content io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}

// SafeName replaces each character of a text that is neither an ASCII letter, a digit nor one of allowed.
func SafeName(text, allowed string, replacement rune) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune(allowed, r) {
			return r
		}
		return replacement
	}, text)
}

// Field returns the value in the first line "name separator value" of a text, as in the files of /proc. It returns ""
// if there is no such line. Space around the name and the value is ignored.
func Field(text []byte, name, separator string) string {
	for line := range strings.Lines(string(text)) {
		if key, value, found := strings.Cut(line, separator); found && strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// ReadField is like Field for the file at path. A file that cannot be read has no fields.
func ReadField(path, name, separator string) string {
	text, _ := os.ReadFile(path)
	return Field(text, name, separator)
}
