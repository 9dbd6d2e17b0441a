// Package overlay builds programs with hooks in Go's standard library, which package hooks uses.
//
// [Generate] edits copies of a few files of the installed toolchain and adds those of the directory _std, and
// [Overlay.Go] passes them to the go command with -overlay. The installation is only read. The copies are named by
// their content, so Go's build cache keeps the compiled standard library for all later builds.
package overlay

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"go/version"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
)

// release is the release of Go whose runtime the edits were written for.
const release = "go1.26"

//go:embed all:_std
var added embed.FS

var edits = slices.Concat(processEdits, turnEdits, programEdits)

// edit replaces a text in a file of the standard library. It adds no line, so that stacks match the installed source.
type edit struct {
	file, old, new string
	times          int // that old must occur; 0: once
}

// anyNumber is the times of an edit whose text must occur at least once.
const anyNumber = -1

func before(file, anchor, code string) edit { return edit{file: file, old: anchor, new: code + anchor} }
func after(file, anchor, code string) edit  { return edit{file: file, old: anchor, new: anchor + code} }

// Overlay is a set of files that replace or add to those of a build.
type Overlay struct {
	cache   string
	root    string // GOROOT, as the go command must see it; empty: the overlay leaves it alone
	replace map[string]string
}

// Generate returns the overlay for the toolchain that the go command uses in a directory. If that is not supported, the
// error is a sentence for the user.
func Generate(ctx context.Context, dir string) (*Overlay, error) {
	command := exec.CommandContext(ctx, "go", "env", "-json", "GOROOT", "GOVERSION", "GOMODCACHE")
	command.Dir = dir
	var env struct{ GOROOT, GOVERSION, GOMODCACHE string }
	out, err := command.Output()
	if err == nil {
		err = json.Unmarshal(out, &env)
	}
	if err != nil {
		return nil, fmt.Errorf("the go command does not run: %w", err)
	}
	texts, err := edited(os.DirFS(filepath.Join(env.GOROOT, "src")), env.GOVERSION)
	if err != nil {
		return nil, err
	}
	o := &Overlay{root: env.GOROOT, replace: make(map[string]string)}
	if o.cache, err = cacheDirectory(); err != nil {
		return nil, err
	}
	// The go command replaces no file below GOMODCACHE, where it keeps the toolchains that it has downloaded.
	if strings.HasPrefix(env.GOROOT, filepath.Clean(env.GOMODCACHE)+string(filepath.Separator)) {
		o.root = filepath.Join(o.cache, "goroot-"+digest([]byte(env.GOROOT)))
		if err := os.Symlink(env.GOROOT, o.root); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
	}
	for name, text := range texts {
		if o.replace[filepath.Join(o.root, "src", name)], err = o.store(filepath.Base(name), text); err != nil {
			return nil, err
		}
	}
	return o, nil
}

// edited returns the files of the overlay by their path in the standard library.
func edited(source fs.FS, goVersion string) (map[string][]byte, error) {
	name, _, _ := strings.Cut(goVersion, " ") // experiments follow
	if version.Lang(name) != release {
		return nil, fmt.Errorf("the hooks for virtual time support %s, not %s", release, goVersion)
	}
	texts := make(map[string][]byte)
	for _, e := range edits {
		text, read := texts[e.file]
		if !read {
			text, _ = fs.ReadFile(source, e.file) // a missing file lacks the text, too
		}
		if count := bytes.Count(text, []byte(e.old)); count == 0 || e.times != anyNumber && count != cmp.Or(e.times, 1) {
			return nil, fmt.Errorf("the hooks for virtual time do not support this %s, whose %s is not that of %s",
				goVersion, e.file, release)
		}
		texts[e.file] = bytes.ReplaceAll(text, []byte(e.old), []byte(e.new))
	}
	return texts, fs.WalkDir(added, "_std", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			texts[strings.TrimPrefix(path, "_std/")], err = added.ReadFile(path)
		}
		return err
	})
}

func cacheDirectory() (string, error) {
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("the hooks for virtual time need a cache directory: %w", err)
	}
	dir = filepath.Join(dir, "capsize", "overlay")
	return dir, os.MkdirAll(dir, 0o755)
}

func digest(data []byte) string { return fmt.Sprintf("%.8x", sha256.Sum256(data)) }

// store returns a file of the cache with that content. Several processes can do so at once.
func (o *Overlay) store(name string, text []byte) (string, error) {
	path := filepath.Join(o.cache, digest(text)+"-"+name)
	if present, err := os.ReadFile(path); err == nil && bytes.Equal(present, text) {
		return path, nil
	}
	return path, files.Replace(path, 0o644, func(w io.Writer) error {
		_, err := w.Write(text)
		return err
	})
}

// Add adds replacements, from the absolute path that the build sees to the file with its content.
func (o *Overlay) Add(replace map[string]string) { maps.Copy(o.replace, replace) }

// file returns the argument of -overlay.
func (o *Overlay) file() (string, error) {
	text, err := json.Marshal(struct{ Replace map[string]string }{o.replace})
	if err != nil {
		return "", err
	}
	return o.store("overlay.json", text)
}

// Command is a run of go build or go test -c.
type Command struct {
	Dir      string
	Env      []string // in addition to that of this process
	Args     []string // beginning with "build" or "test"
	Progress io.Writer
}

// progressEvery is the time between two lines of progress. A build from Go's cache ends before the first one.
const progressEvery = 10 * time.Second

// Go runs the go command with the overlay. Its error has the messages of the compiler.
func (o *Overlay) Go(ctx context.Context, c Command) error {
	file, err := o.file()
	if err != nil {
		return err
	}
	command := func(flags ...string) *exec.Cmd {
		arguments := slices.Concat(c.Args[:1], flags, []string{"-overlay=" + file}, c.Args[1:])
		program, env := "go", c.Env
		if o.root != "" {
			program = filepath.Join(o.root, "bin", "go")
			env = slices.Concat(env, []string{"GOROOT=" + o.root, "GOTOOLCHAIN=local"})
		}
		command := exec.CommandContext(ctx, program, arguments...)
		command.Dir, command.WaitDelay = c.Dir, time.Second
		command.Env = append(command.Environ(), env...)
		return command
	}
	if err := showProgress(command("-x"), cmp.Or(c.Progress, io.Discard)); err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	if out, err := command().CombinedOutput(); err != nil { // again, for the messages without the commands of -x
		return fmt.Errorf("go %s: %w\n%s", c.Args[0], err, bytes.TrimSpace(out))
	}
	return nil
}

// showProgress runs a go command that prints its own commands, and counts those of the compiler.
func showProgress(command *exec.Cmd, progress io.Writer) error {
	out, err := command.StderrPipe()
	if err != nil {
		return err
	}
	if err := command.Start(); err != nil {
		return err
	}
	began, shown, compiled := time.Now(), time.Now(), 0
	for lines := bufio.NewReader(out); err == nil; {
		var line string
		if line, err = lines.ReadString('\n'); !strings.Contains(line, "/compile -o ") {
			continue
		}
		if compiled++; time.Since(shown) >= progressEvery {
			shown = time.Now()
			fmt.Fprintf(progress, "compiling with the hooks for virtual time, which Go caches: %d packages in %s\n",
				compiled, time.Since(began).Round(time.Second))
		}
	}
	return command.Wait()
}
