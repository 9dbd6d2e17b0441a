package overlay

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
)

// Test says how to build the running test again, with the hooks.
type Test struct {
	// Dir is the working directory in which the test started.
	Dir    string
	Output string
	// Cover is the coverage mode, or empty if coverage is off.
	Cover    string
	Progress io.Writer
}

// Build compiles the running test again with the hooks, using the flags with which it was originally built.
func (t Test) Build(ctx context.Context) error {
	info, known := debug.ReadBuildInfo()
	if !known {
		return errors.New("the test does not say how it was built")
	}
	dir, arguments := goCommand(t.Dir)
	flags, env := t.settings(info.Settings, slices.Concat(strings.Fields(os.Getenv("GOFLAGS")), arguments))
	packages := []string{strings.TrimSuffix(info.Path, ".test")}
	if packages[0] == "command-line-arguments" {
		packages = slices.DeleteFunc(slices.Clone(arguments), func(a string) bool { return !strings.HasSuffix(a, ".go") })
	}
	o, err := Generate(ctx, dir)
	if err != nil {
		return err
	}
	flags, err = o.takeOverlay(dir, flags)
	if err != nil {
		return err
	}
	// If "go test" runs the test, it has just built it. A binary from "go test -c" can be older than its source, so the
	// source must be checked.
	if byGo := flag.Lookup("test.paniconexit0"); byGo == nil || byGo.Value.String() != "true" {
		if err := o.checkSource(ctx, dir, slices.Concat(flags, packages)); err != nil {
			return err
		}
	}
	return o.Go(ctx, Command{
		Dir: dir, Env: env, Progress: t.Progress,
		Args: slices.Concat([]string{"test", "-c", "-vet=off", "-ldflags=-s -w", "-o", t.Output}, flags, packages),
	})
}

// goCommand returns the directory and the arguments of the go command that runs this test. It reads them from /proc,
// which only Linux has. If it finds no go command, it returns the directory otherwise and no arguments.
func goCommand(otherwise string) (dir string, arguments []string) {
	parent := fmt.Sprintf("/proc/%d/", os.Getppid())
	line, _ := os.ReadFile(parent + "cmdline") // After an error the check below finds no go command.
	arguments = strings.Split(string(line), "\x00")
	dir, err := os.Readlink(parent + "cwd")
	if err != nil || filepath.Base(arguments[0]) != "go" {
		return otherwise, nil
	}
	if end := slices.Index(arguments, "-args"); end >= 0 {
		arguments = arguments[:end]
	}
	return dir, arguments
}

// unrecorded lists the flags of the go command that can be missing or incomplete in the build information of a program.
// They are taken from the command line and GOFLAGS instead.
var unrecorded = []string{"asmflags", "coverpkg", "gcflags", "ldflags", "mod", "modfile", "overlay", "toolexec"}

// Optimized is the flag that keeps the standard library optimized. It must follow any flag that turns optimizations
// off, as debuggers do. Otherwise the hooks for system calls need more stack than the linker allows for functions that
// cannot grow it.
const Optimized = "-gcflags=std="

var unoptimized = regexp.MustCompile(`^-gcflags=.*-N\b`)

// settings reconstructs the flags and the environment of a build from its recorded settings and its command line.
func (t Test) settings(recorded []debug.BuildSetting, arguments []string) (flags, env []string) {
	for _, s := range recorded {
		switch s.Key {
		case "-tags", "-trimpath", "-race", "-msan", "-asan", "-gcflags", "-ldflags", "-asmflags":
			flags = append(flags, s.Key+"="+s.Value)
		default:
			// A key in upper case, such as CGO_ENABLED, is an environment variable.
			if s.Key == strings.ToUpper(s.Key) {
				env = append(env, s.Key+"="+s.Value)
			}
		}
	}
	for i, argument := range arguments {
		name, value, joined := strings.Cut(strings.TrimLeft(argument, "-"), "=")
		if !joined && i+1 < len(arguments) {
			value = arguments[i+1]
		}
		if strings.HasPrefix(argument, "-") && slices.Contains(unrecorded, name) && (name != "coverpkg" || t.Cover != "") {
			flags = append(flags, "-"+name+"="+value)
		}
	}
	if t.Cover != "" {
		flags = append(flags, "-covermode="+t.Cover)
	}
	if slices.ContainsFunc(flags, unoptimized.MatchString) {
		flags = append(flags, Optimized)
	}
	return flags, env
}

// takeOverlay moves the user's own overlay from the flags into this one, because the go command takes only one.
func (o *Overlay) takeOverlay(dir string, flags []string) (others []string, err error) {
	absolute := func(path string) string {
		// An empty path must stay empty, because it tells the go command to treat the file as deleted.
		if path == "" || filepath.IsAbs(path) {
			return path
		}
		return filepath.Join(dir, path)
	}
	var own struct{ Replace map[string]string }
	for _, f := range flags {
		file, isOverlay := strings.CutPrefix(f, "-overlay=")
		if !isOverlay {
			others = append(others, f)
			continue
		}
		text, err := os.ReadFile(absolute(file))
		if err == nil {
			own.Replace = nil // Only the last -overlay flag counts.
			err = json.Unmarshal(text, &own)
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", f, err)
		}
	}
	for from, to := range own.Replace {
		o.replace[absolute(from)] = absolute(to)
	}
	return others, nil
}

// checkSource returns an error if the source is missing or newer than the running program, because a new build would
// then test different code.
func (o *Overlay) checkSource(ctx context.Context, dir string, arguments []string) error {
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the program of the test: %w", err)
	}
	built, err := os.Stat(program)
	if err != nil {
		return fmt.Errorf("find when the test was built: %w", err)
	}
	const sources = `-f={{if not .Standard}}{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}`
	out, err := goOutput(ctx, dir, o.ListEnv(), slices.Concat([]string{"list", "-deps", "-test", sources}, arguments)...)
	if err != nil {
		return fmt.Errorf("the go command does not find the source of the test from %s: %w", dir, err)
	}
	for path := range strings.SplitSeq(string(out), "\n") {
		if source, err := os.Stat(path); err == nil && source.ModTime().After(built.ModTime()) {
			return fmt.Errorf("%s has changed since the test was built", path)
		}
	}
	return nil
}
