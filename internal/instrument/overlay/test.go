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
	Dir      string // in which the test has started
	Output   string
	Cover    string // the mode, or empty
	Progress io.Writer
}

// Build builds the package of the running test with the flags of its own build.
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
	// go test has just built the test, but a program of go test -c can be older than its source.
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

// goCommand returns the directory and the arguments of the go command that runs this test. Only Linux tells them.
func goCommand(otherwise string) (dir string, arguments []string) {
	parent := fmt.Sprintf("/proc/%d/", os.Getppid())
	line, _ := os.ReadFile(parent + "cmdline") // without it there are no arguments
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

// unrecorded are the flags of the go command that a program does not record, or not always or not completely.
var unrecorded = []string{"asmflags", "coverpkg", "gcflags", "ldflags", "mod", "modfile", "overlay", "toolexec"}

// Optimized must follow a flag that turns the optimizations off, as debuggers do. Without them the hooks for system
// calls need more stack than the linker allows for functions that cannot grow it.
const Optimized = "-gcflags=std="

var unoptimized = regexp.MustCompile(`^-gcflags=.*-N\b`)

// settings returns the flags and the environment of a build.
func (t Test) settings(recorded []debug.BuildSetting, arguments []string) (flags, env []string) {
	for _, s := range recorded {
		switch s.Key {
		case "-tags", "-trimpath", "-race", "-msan", "-asan", "-gcflags", "-ldflags", "-asmflags":
			flags = append(flags, s.Key+"="+s.Value)
		default:
			if s.Key == strings.ToUpper(s.Key) { // such as CGO_ENABLED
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
		if path == "" || filepath.IsAbs(path) { // an empty replacement deletes a file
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
			own.Replace = nil // the last flag counts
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

// checkSource fails if a build would not be that of the running program, because a file is missing or newer.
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
