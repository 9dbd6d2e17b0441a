package command

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/capsize-raft/capsize/clusters"
)

// maxFiles bounds a directory, because each file is copied to each node for each run.
const maxFiles = 10_000

// Files returns the files in the file, each looked up in the file's directory, then in $PATH.
func (s *System) Files(context.Context) ([]clusters.File, error) {
	var files []clusters.File
	for _, f := range s.spec.Files {
		from := f.From
		if !filepath.IsAbs(from) {
			from = filepath.Join(s.spec.Directory, from)
		}
		to := cmp.Or(f.To, filepath.Base(f.From))
		info, err := os.Stat(from)
		if err != nil && filepath.Base(f.From) == f.From {
			if found, missing := exec.LookPath(f.From); missing == nil {
				from, err = found, nil
			}
		}
		found := []clusters.File{{Local: from, Name: to, Mode: cmp.Or(os.FileMode(f.Mode), 0o755)}}
		if info != nil && info.IsDir() {
			found, err = filesBelow(from, to, os.FileMode(f.Mode))
		}
		if err != nil {
			return nil, fmt.Errorf("%s: files: %w", s.spec.Name, err)
		}
		files = append(files, found...)
	}
	return files, nil
}

// filesBelow returns the files of a directory and its subdirectories. It follows symbolic links, whose targets may not
// exist on a node. If mode is 0, each file keeps its own.
func filesBelow(from, to string, mode os.FileMode) (files []clusters.File, err error) {
	entries, err := os.ReadDir(from)
	for _, entry := range entries {
		local, name := filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())
		var info fs.FileInfo
		var below []clusters.File
		switch info, err = os.Stat(local); { // fails at a loop of links, too
		case err != nil:
		case info.IsDir() && entry.Name() != ".git":
			below, err = filesBelow(local, name, mode)
		case info.Mode().IsRegular():
			below = []clusters.File{{Local: local, Name: name, Mode: cmp.Or(mode, info.Mode().Perm())}}
		}
		if files = append(files, below...); err == nil && len(files) > maxFiles {
			err = fmt.Errorf("%s has more than %d files: name the parts that a node needs", from, maxFiles)
		}
		if err != nil {
			break
		}
	}
	return files, err
}
