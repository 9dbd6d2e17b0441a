// Package files answers small questions about files for which package os has no function.
package files

import (
	"io"
	"os"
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
