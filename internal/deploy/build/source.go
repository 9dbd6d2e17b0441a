package build

import (
	"crypto/sha256"
	_ "embed"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
)

// nestedModules is a copy of the modules below systems/, because neither go install nor go:embed reaches into a
// directory with a go.mod of its own. "go generate ." writes it in the root directory.
// It is text in the format of txtar, so that a change can be reviewed and merged.
//
//go:embed modules.txtar
var nestedModules string

// SourceRoot returns a directory with Capsize's source: the checkout that contains the working directory, or else the
// source that this program carries, which is unpacked into the cache once and must not be changed.
func SourceRoot() (string, error) {
	if dir, err := os.Getwd(); err == nil {
		if root, found := checkoutOf(dir); found {
			return root, nil
		}
	}
	root, err := unpackSource(filepath.Join(scratch.CacheDir(), "source"))
	if err != nil {
		return "", fmt.Errorf("unpack the source of Capsize: %w", err)
	}
	return root, nil
}

// checkoutOf returns the checkout of Capsize that contains a directory. The copy in Go's module cache is none, because
// it lacks the nested modules.
func checkoutOf(dir string) (root string, found bool) {
	for ; ; dir = filepath.Dir(dir) {
		mod, _ := os.ReadFile(filepath.Join(dir, "go.mod")) // most directories have none
		if words := strings.Fields(string(mod)); len(words) > 1 && words[1] == self.Module {
			_, err := os.Stat(filepath.Join(dir, "systems", "library", "store", "go.mod"))
			return dir, err == nil
		}
		if dir == filepath.Dir(dir) {
			return "", false
		}
	}
}

// unpackSource writes the embedded source to a directory in parent that is named after its content. The directory
// appears by a rename, so concurrent checkers never see a part of it.
func unpackSource(parent string) (root string, err error) {
	files, err := embeddedSource()
	if err != nil {
		return "", err
	}
	digest := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(digest, "%s %x\n", name, sha256.Sum256(files[name]))
	}
	root = filepath.Join(parent, fmt.Sprintf("%.8x", digest.Sum(nil)))
	if _, err := os.Stat(root); err == nil {
		return root, nil
	}
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", err
	}
	work, err := scratch.New(parent, DirPrefix)
	if err != nil {
		return "", err
	}
	defer func() { _ = work.Remove() }() // the next build removes what remains
	fresh := filepath.Join(work.Path, "source")
	if err := WriteSource(fresh); err != nil {
		return "", err
	}
	if err := os.Rename(fresh, root); err != nil {
		if _, missing := os.Stat(root); missing != nil { // otherwise another checker was faster
			return "", err
		}
	}
	return root, nil
}

// WriteSource writes the embedded source to a directory, which [SourceRoot] then takes for a checkout.
func WriteSource(dir string) error {
	files, err := embeddedSource()
	if err != nil {
		return err
	}
	for name, data := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, data, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// embeddedSource returns the files that this program carries, by their paths in a checkout.
func embeddedSource() (map[string][]byte, error) {
	files := splitArchive(nestedModules)
	err := fs.WalkDir(capsize.Source, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[name], err = capsize.Source.ReadFile(name)
		}
		return err
	})
	return files, err
}

// archiveHeading matches the line that precedes each file of an archive. Git may have converted its end.
var archiveHeading = lazy.Compile(`(?m)^-- (\S+) --\r?\n`)

// splitArchive returns the files of a text archive, by their names.
func splitArchive(archive string) map[string][]byte {
	files := make(map[string][]byte)
	contents := archiveHeading.Split(archive, -1)[1:] // a comment precedes the first heading
	for i, heading := range archiveHeading.FindAllStringSubmatch(archive, -1) {
		files[heading[1]] = []byte(contents[i])
	}
	return files
}
