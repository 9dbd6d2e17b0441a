package release

import (
	"context"
	"debug/elf"
	"fmt"
	"os/exec"
	"path"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
)

// Bundle is an installed program with its shared libraries, so that it runs on machines where neither is
// installed.
type Bundle struct {
	name  string // of the program
	files []clusters.File
	// loader is the base name of the dynamic loader; empty for a statically linked program.
	loader string
}

// libraries is the directory for shared libraries, below the host's directory.
const libraries = "lib"

// Bundled finds the shared libraries of a program on this machine. On a host the program is called name.
func Bundled(ctx context.Context, program, name string) (*Bundle, error) {
	b := &Bundle{name: name, files: []clusters.File{{Local: program, Name: name, Mode: 0o755}}}
	loader, err := loaderOf(program)
	if err != nil || loader == "" {
		return b, err
	}
	b.loader = path.Base(loader)
	b.add(loader)
	listed, err := exec.CommandContext(ctx, loader, "--list", program).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("list the libraries of %s: %w\n%s", program, err, last(string(listed), 1000))
	}
	return b, b.addListed(string(listed))
}

// loaderOf returns the dynamic loader of a program, or "" if the program is linked statically.
func loaderOf(program string) (string, error) {
	file, err := elf.Open(program)
	if err != nil {
		return "", fmt.Errorf("read the dynamic loader of %s: %w", program, err)
	}
	defer func() { _ = file.Close() }() // read only
	for _, part := range file.Progs {
		if part.Type != elf.PT_INTERP {
			continue
		}
		text := make([]byte, part.Filesz)
		if _, err := part.ReadAt(text, 0); err != nil {
			return "", fmt.Errorf("read the dynamic loader of %s: %w", program, err)
		}
		return strings.TrimRight(string(text), "\x00"), nil
	}
	return "", nil
}

// addListed adds the libraries in the output of the loader (ld.so(8)), such as "libm.so.6 =>
// /lib/x86_64-linux-gnu/libm.so.6 (0x…)". Lines without an arrow are the kernel's vDSO and the loader itself.
func (b *Bundle) addListed(text string) error {
	for line := range strings.Lines(text) {
		name, where, found := strings.Cut(strings.TrimSpace(line), " => ")
		if !found {
			continue
		}
		where, _, _ = strings.Cut(where, " (")
		if !path.IsAbs(where) {
			return fmt.Errorf("%s needs the library %s: %s", b.name, name, where)
		}
		b.add(where)
	}
	return nil
}

func (b *Bundle) add(library string) {
	b.files = append(b.files, clusters.File{Local: library, Name: path.Join(libraries, path.Base(library)), Mode: 0o755})
}

// Files returns the files to copy to a host.
func (b *Bundle) Files() []clusters.File { return b.files }

// Argv returns the beginning of the program's command line on a host with directory dir.
func (b *Bundle) Argv(dir string) []string {
	program := path.Join(dir, b.name)
	if b.loader == "" {
		return []string{program}
	}
	return []string{path.Join(dir, libraries, b.loader), "--library-path", path.Join(dir, libraries), program}
}
