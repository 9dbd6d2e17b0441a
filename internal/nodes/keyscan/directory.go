package keyscan

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
)

// Directory is the [Files] below a real directory, which need not exist. It follows no symbolic link below that, and
// opens nothing but regular files and directories.
type Directory struct {
	Path string `json:"path"`
	// Ignored are the beginnings of the names, relative to Path, of what is no part of the node's state: a log for people
	// may have the keys too.
	Ignored []string `json:"ignored,omitempty"`
}

// DirectoryOf returns a directory in which some absolute paths are ignored, unless they are empty or outside of it.
func DirectoryOf(path string, ignored ...string) Directory {
	d := Directory{Path: path, Ignored: []string{"lost+found"}} // only root can read it
	for _, file := range ignored {
		if name, isBelow := strings.CutPrefix(file, path+"/"); isBelow && name != "" {
			d.Ignored = append(d.Ignored, name)
		}
	}
	return d
}

// maxEntries is the number of names that are listed at most.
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

// readNames returns the sorted names in a directory, and an error if there are more than a limit.
func readNames(path string, limit int) ([]string, error) {
	names, err := someNames(path, limit+1)
	slices.Sort(names)
	if len(names) > limit {
		return names[:limit], errTooManyFiles
	}
	return names, err
}
