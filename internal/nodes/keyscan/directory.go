package keyscan

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
)

// Directory implements [Files] for a real directory, which need not exist yet. It follows no symbolic link below that
// directory, and reads only regular files and directories.
type Directory struct {
	Path string `json:"path"`
	// Ignored holds prefixes, relative to Path, of the files that are not part of the node's state. For example, a
	// diagnostic log may mention a key that the node has never stored.
	Ignored []string `json:"ignored,omitempty"`
}

// DirectoryOf returns a Directory that ignores the given absolute paths. A path that is empty or outside the directory
// has no effect.
func DirectoryOf(path string, ignored ...string) Directory {
	// Only root can read lost+found, so listing it would fail.
	d := Directory{Path: path, Ignored: []string{"lost+found"}}
	for _, file := range ignored {
		if name, isBelow := strings.CutPrefix(file, path+"/"); isBelow && name != "" {
			d.Ignored = append(d.Ignored, name)
		}
	}
	return d
}

// maxEntries limits the number of names that one call of List visits.
const maxEntries = 2000

var errTooManyFiles = errors.New("too many files")

// List implements [Files].
func (d Directory) List() (files []Info, problem error) {
	entries := 0
	for dirs := []string{""}; len(dirs) > 0; dirs = dirs[1:] {
		names, err := readNames(filepath.Join(d.Path, dirs[0])+string(filepath.Separator), maxEntries-entries)
		if dirs[0] == "" && errors.Is(err, fs.ErrNotExist) {
			return nil, nil
		}
		problem = errors.Join(problem, err)
		entries += len(names)
		for _, name := range names {
			name = filepath.Join(dirs[0], name)
			if slices.ContainsFunc(d.Ignored, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
				continue
			}
			info, mode, err := describe(filepath.Join(d.Path, name))
			info.Name = name
			switch {
			case err != nil:
				problem = errors.Join(problem, err)
			case mode.IsDir():
				dirs = append(dirs, name)
			case mode.IsRegular():
				files = append(files, info)
			}
		}
	}
	return files, problem
}

// Open implements [Files].
func (d Directory) Open(info Info) (io.ReaderAt, error) {
	return open(filepath.Join(d.Path, info.Name), info)
}

// readNames returns up to limit names in a directory, in sorted order. It also returns an error if there are more.
func readNames(path string, limit int) ([]string, error) {
	names, err := someNames(path, limit+1)
	slices.Sort(names)
	if len(names) > limit {
		return names[:limit], errTooManyFiles
	}
	return names, err
}
