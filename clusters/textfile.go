package clusters

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
)

// TextFile is a file of one node, such as its configuration or its certificate, whose text can differ between starts.
type TextFile struct {
	Path string      `json:"path"` // on the host
	Text string      `json:"text"`
	Mode os.FileMode `json:"mode"`
}

// Update writes the file on this machine, and reports whether it did. A file stays as it is if it exists and is among
// those of the previous start, because some programs rewrite their configuration. It is synced, so that no power
// failure discards it.
func (f TextFile) Update(previous []TextFile) (written bool, err error) {
	_, err = os.Stat(f.Path)
	if err == nil && slices.Contains(previous, f) {
		return false, nil
	}
	if err := os.MkdirAll(filepath.Dir(f.Path), 0o755); err != nil {
		return false, err
	}
	_ = os.Remove(f.Path) // it may be read-only; any other problem shows below
	file, err := os.OpenFile(f.Path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, f.Mode)
	if err != nil {
		return false, err
	}
	_, writeErr := file.WriteString(f.Text)
	syncErr := file.Sync()
	closeErr := file.Close()
	return true, errors.Join(writeErr, syncErr, closeErr)
}
