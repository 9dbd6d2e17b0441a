// Package workcopy describes a working copy: a directory with the Go source of a system, which is tested instead of a
// release. Wherever a version is expected, an absolute path names a working copy.
//
// Nothing in this package or in a build writes to a working copy.
package workcopy

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/mod/modfile"
)

// Is reports whether a version names a working copy.
func Is(version string) bool { return filepath.IsAbs(version) }

// Label returns a version as a part of the name of a test.
func Label(version string) string {
	if Is(version) {
		return "working-copy"
	}
	return version
}

// Locate returns the absolute path of a directory that is relative to base, or to the working directory if base is
// empty. It resolves symbolic links first, so that ".." means what it means to other programs.
func Locate(base, dir string) string {
	if !filepath.IsAbs(dir) {
		base, _ = filepath.Abs(base) // without a working directory the result is relative, and so no working copy
		dir = base + string(filepath.Separator) + dir
	}
	if actual, err := filepath.EvalSymlinks(dir); err == nil {
		return actual
	}
	return filepath.Clean(dir)
}

// ModuleIn returns the path of the module whose root is a directory; "" if it has no readable go.mod that names one.
func ModuleIn(dir string) string {
	text, _ := os.ReadFile(filepath.Join(dir, "go.mod"))
	return modfile.ModulePath(text)
}

// Check returns an error unless a directory is the root of a module.
func Check(dir, module string) error {
	want := "want a release, or a directory with the module " + module
	info, err := os.Stat(dir)
	found := ModuleIn(dir)
	switch {
	case found == module:
		return nil
	case found != "":
		return fmt.Errorf("%s, but it has %s", want, found)
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s, but it does not exist", want)
	case err != nil:
		return fmt.Errorf("%s: %w", want, err)
	case !info.IsDir():
		return fmt.Errorf("%s, but this is a file; --node-binary names a program", want)
	}
	return fmt.Errorf("%s, but it has no go.mod that names a module", want)
}

// Required returns the version of a module that the go.mod in a directory requires; "" if it requires none.
func Required(dir, module string) string {
	text, _ := os.ReadFile(filepath.Join(dir, "go.mod")) // a run is also judged after its working copy is gone
	file, err := modfile.ParseLax("go.mod", text, keepVersion)
	if err != nil {
		return "" // the build reports it
	}
	for _, require := range file.Require {
		if require.Mod.Path == module {
			return require.Mod.Version
		}
	}
	return ""
}
