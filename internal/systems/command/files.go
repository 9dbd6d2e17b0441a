package command

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/usertext"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// maxFiles bounds a directory, because each file is copied to each node for each run.
const maxFiles = 10_000

// Files returns the files in the file, each looked up in the file's directory, then in $PATH. Those that are templates
// are a part of [System.Process] instead.
func (s *System) Files(context.Context) ([]clusters.File, error) {
	var files []clusters.File
	for _, f := range s.spec.Files {
		if f.Template {
			continue
		}
		found, err := f.find(s.spec.Directory)
		if err != nil {
			return nil, fmt.Errorf("%s: files: %w", s.spec.Name, err)
		}
		files = append(files, found...)
	}
	return files, nil
}

// find returns the file, or those of the directory. A relative path begins at base.
func (f File) find(base string) ([]clusters.File, error) {
	from := f.From
	if !filepath.IsAbs(from) {
		from = filepath.Join(base, from)
	}
	to := cmp.Or(declared.Staged(f.To), filepath.Base(f.From))
	info, err := os.Stat(from)
	switch {
	case err == nil && info.IsDir():
		return filesBelow(from, to, os.FileMode(f.Mode))
	case err != nil:
		program, missing := guest.LookPath(f.From)
		if missing != nil || filepath.Base(f.From) != f.From {
			return f.findOther(base, to, err)
		}
		from = program
	}
	return []clusters.File{{Local: from, Name: to, Mode: cmp.Or(os.FileMode(f.Mode), 0o755)}}, nil
}

// findOther returns the file Or, if there is one, under the name to. missing is the error for From.
func (f File) findOther(base, to string, missing error) ([]clusters.File, error) {
	if f.Or == "" {
		return nil, missing
	}
	found, err := File{From: f.Or, To: to, Mode: f.Mode}.find(base)
	if err != nil {
		return nil, fmt.Errorf("%w; %w", missing, err)
	}
	return found, nil
}

// filesBelow returns the files of a directory and its subdirectories. It follows symbolic links, whose targets may not
// exist on a node. If mode is 0, each file keeps its own. Its errors name the path.
func filesBelow(from, to string, mode os.FileMode) (files []clusters.File, err error) {
	entries, err := os.ReadDir(from)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		local := filepath.Join(from, entry.Name())
		name := filepath.Join(to, entry.Name())
		info, err := os.Stat(local) // fails at a loop of links, too
		switch {
		case err != nil:
			return nil, err
		case info.IsDir() && entry.Name() != ".git":
			below, err := filesBelow(local, name, mode)
			if err != nil {
				return nil, err
			}
			files = append(files, below...)
		case info.Mode().IsRegular():
			files = append(files, clusters.File{Local: local, Name: name, Mode: cmp.Or(mode, info.Mode().Perm())})
		}
		if len(files) > maxFiles {
			return nil, fmt.Errorf("%s has more than %d files: name the parts that a node needs", from, maxFiles)
		}
	}
	return files, nil
}

// maxScannedBytes is the size of the largest file that is searched for secrets. A larger one is no configuration.
const maxScannedBytes = 256 << 10

// LearnSecrets hides the obvious secrets in the files that the nodes get, and returns a description of each. It skips a
// file that cannot be read, because the install command may not have written it yet.
func (s *Spec) LearnSecrets() (found []string) {
	mask.LearnFields()
	for _, f := range s.Files {
		copied, _ := f.find(s.Directory)
		for _, file := range copied {
			info, err := os.Stat(file.Local)
			if f.Template || err != nil || !info.Mode().IsRegular() || info.Size() > maxScannedBytes {
				continue
			}
			if text, _ := usertext.ReadFile(file.Local); !bytes.Contains(text, []byte{0}) {
				found = append(found, mask.LearnFile(file.Local, string(text))...)
			}
		}
	}
	return found
}
