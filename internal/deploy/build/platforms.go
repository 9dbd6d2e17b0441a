package build

import (
	"cmp"
	"context"
	"debug/buildinfo"
	"debug/elf"
	"debug/macho"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/systems"
)

// MakeSystem returns a system with its programs for a platform, which is zero for that of this machine. It may build
// them.
type MakeSystem func(context.Context, clusters.Platform) (systems.System, error)

// Installer copies one list of files to hosts. It finds or builds the programs for each platform once.
type Installer struct {
	// Remake creates the system again, for hosts of another platform. It may be nil.
	Remake MakeSystem
	// Pinned is nil if hosts get the files as they are at that time.
	Pinned *Pinned

	mu    sync.Mutex
	files map[clusters.Platform]func() ([]clusters.File, error)
}

// CopyTo copies files to a host, with the programs for the host's platform.
func (b *Installer) CopyTo(ctx context.Context, host clusters.Host, files []clusters.File) error {
	if remote, ok := host.(clusters.Remote); ok {
		platform, err := remote.Platform(ctx)
		if err == nil {
			files, err = b.forPlatform(ctx, files, platform)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", host.Name(), err)
		}
	}
	for i, file := range files {
		if same := indexOfLocal(files, file); same < i {
			if linker, ok := host.(clusters.Linker); ok && linker.Link(ctx, files[same].Name, file.Name) == nil {
				continue
			}
		}
		local, err := b.Pinned.pathOf(file.Local)
		if err != nil {
			return err
		}
		if err := host.Put(ctx, local, file.Name, file.Mode); err != nil {
			return err
		}
	}
	return nil
}

// ForPlatform returns files with the programs for a platform in the place of those for another.
func ForPlatform(ctx context.Context, files []clusters.File, platform clusters.Platform) ([]clusters.File, error) {
	return new(Installer).replaceAll(ctx, files, platform)
}

// Static returns the path of a program of Capsize for a platform, in a version that needs no shared libraries.
func Static(ctx context.Context, program string, platform clusters.Platform) (string, error) {
	path, err := new(Installer).replace(ctx, clusters.File{Local: program, Mode: 0o755}, platform)
	if err == nil && !isStatic(path) {
		err = errors.New("it needs shared libraries")
	}
	if err != nil {
		return "", fmt.Errorf("an image needs a static agent for %s: build the checker with CGO_ENABLED=0, or put such a "+
			"build at %s (%w)", platform, platformPath(program, platform), err)
	}
	return path, nil
}

// indexOfLocal returns the first of the files that is a copy of the same local file.
func indexOfLocal(files []clusters.File, file clusters.File) int {
	return slices.IndexFunc(files, func(f clusters.File) bool { return f.Local == file.Local })
}

// Size returns the number of bytes that CopyTo sends to a host of a platform.
func (b *Installer) Size(ctx context.Context, files []clusters.File, platform clusters.Platform) (int64, error) {
	var bytes int64
	files, err := b.forPlatform(ctx, files, platform)
	for i, file := range files {
		if info, err := os.Stat(file.Local); err == nil && indexOfLocal(files, file) == i { // CopyTo reports errors
			bytes += info.Size()
		}
	}
	return bytes, err
}

// forPlatform returns the files for a host of a platform.
func (b *Installer) forPlatform(
	ctx context.Context, files []clusters.File, platform clusters.Platform,
) ([]clusters.File, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.files == nil {
		b.files = make(map[clusters.Platform]func() ([]clusters.File, error))
	}
	if b.files[platform] == nil {
		b.files[platform] = sync.OnceValues(func() ([]clusters.File, error) { return b.replaceAll(ctx, files, platform) })
	}
	return b.files[platform]()
}

func (b *Installer) replaceAll(
	ctx context.Context, files []clusters.File, platform clusters.Platform,
) ([]clusters.File, error) {
	// A system may bring programs for several platforms, and a script that selects one.
	selects := slices.ContainsFunc(files, func(f clusters.File) bool {
		return platformOfProgram(f.Local) == platform && !isOwn(f.Local)
	})
	replaced := slices.Clone(files)
	for i, file := range files {
		if same := indexOfLocal(files, file); same < i {
			replaced[i].Local = replaced[same].Local
			continue
		}
		path, err := b.replace(ctx, file, platform)
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err == nil:
			replaced[i].Local = path
		case runsOn(file.Local, platform): // it needs a C library, which most hosts have
		case isOwn(file.Local) || !selects:
			return nil, fmt.Errorf("the host runs %s, but the program %s is for %s: put a program for the host at %s (%w)",
				platform, file.Local, platformOfProgram(file.Local), platformPath(file.Local, platform), err)
		}
	}
	return replaced, nil
}

// replace returns the path of a file for a platform: the file itself, the file next to it with the
// platform in its name, or a new build.
func (b *Installer) replace(ctx context.Context, file clusters.File, platform clusters.Platform) (string, error) {
	other := platformPath(file.Local, platform)
	switch {
	case file.Mode&0o111 == 0 && !isChecker(file.Local), // data
		runsOn(file.Local, platform) && (!isChecker(file.Local) || isStatic(file.Local)):
		return file.Local, nil
	case isExecutable(other) && !runsOn(other, platform):
		return "", fmt.Errorf("that file is for %s", platformOfProgram(other))
	case isExecutable(other):
		return other, nil
	case isOwn(file.Local):
		return crossCompile(ctx, file.Local, platform)
	case b.Remake == nil:
		return "", errNoSource
	}
	system, err := b.Remake(ctx, platform)
	if err != nil {
		return "", err
	}
	files, err := system.Files(ctx)
	if err != nil {
		return "", err
	}
	for _, built := range files { // the files of a later release are in a directory
		if strings.HasSuffix("/"+file.Name, "/"+built.Name) && runsOn(built.Local, platform) {
			return built.Local, nil
		}
	}
	return "", errNoSource
}

var errNoSource = errors.New("the checker does not build this program")

func platformPath(path string, platform clusters.Platform) string {
	return fmt.Sprintf("%s-%s-%s", path, platform.OS, platform.Arch)
}

func isChecker(path string) bool {
	checker, err := os.Executable()
	return err == nil && path == checker
}

// isOwn reports whether a file is the checker or a program that Find finds next to it. A
// reference node elsewhere may be a mutant, which a build of the source would not be.
func isOwn(path string) bool {
	own, err := Find(filepath.Base(path), "")
	return isChecker(path) || err == nil && own.Path == path
}

// arch32 has the 32-bit processors whose programs a 64-bit processor runs.
var arch32 = map[string]string{"amd64": "386", "arm64": "arm"}

// runsOn reports false for a program of another platform, and true for any other file.
func runsOn(path string, host clusters.Platform) bool {
	p := platformOfProgram(path)
	return p.OS == "" || p.OS == host.OS && (p.Arch == host.Arch || p.Arch == arch32[host.Arch])
}

// elfProcessors maps the machines of ELF to Go's names.
var elfProcessors = map[elf.Machine]string{
	elf.EM_X86_64: "amd64", elf.EM_386: "386", elf.EM_AARCH64: "arm64", elf.EM_ARM: "arm", elf.EM_RISCV: "riscv64",
	elf.EM_PPC64: "ppc64le", elf.EM_S390: "s390x", elf.EM_LOONGARCH: "loong64",
}

// platformOfProgram returns the platform of a program in ELF or Mach-O format, and the zero value
// for other files, such as scripts.
func platformOfProgram(path string) clusters.Platform {
	if isChecker(path) {
		return clusters.Platform{OS: runtime.GOOS, Arch: runtime.GOARCH}
	}
	if file, err := macho.Open(path); err == nil {
		defer func() { _ = file.Close() }() // only read
		return clusters.Platform{OS: "darwin", Arch: strings.ToLower(strings.TrimPrefix(file.Cpu.String(), "Cpu"))}
	}
	file, err := elf.Open(path)
	if err != nil {
		return clusters.Platform{}
	}
	defer func() { _ = file.Close() }() // only read
	platform := clusters.Platform{OS: "linux", Arch: cmp.Or(elfProcessors[file.Machine], file.Machine.String())}
	if file.OSABI != elf.ELFOSABI_NONE {
		platform.OS = strings.ToLower(strings.TrimPrefix(file.OSABI.String(), "ELFOSABI_"))
	}
	return platform
}

// isStatic reports whether a program needs no shared libraries.
func isStatic(path string) bool {
	file, err := elf.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }() // only read
	return !slices.ContainsFunc(file.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP })
}

// crossCompile builds the package of a Go program for a platform.
func crossCompile(ctx context.Context, program string, platform clusters.Platform) (string, error) {
	name := filepath.Base(platformPath(program, platform))
	info, err := buildinfo.ReadFile(program)
	if err != nil || info.Path == "" || info.Path == "command-line-arguments" || strings.HasSuffix(info.Path, ".test") {
		return "", errors.New("the package of this program is unknown")
	}
	root := "."
	if strings.HasPrefix(info.Path, self.Module+"/") {
		if root, err = SourceRoot(); err != nil {
			return "", err
		}
	}
	dir := filepath.Join(scratch.CacheDir(), "bin")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	return compile(ctx, root, info.Path, filepath.Join(dir, name), nil, "GOOS="+platform.OS, "GOARCH="+platform.Arch)
}
