package simulation

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/instrument/overlay"
	"github.com/capsize-raft/capsize/internal/search/subtests"
)

// pattern matches the name of a test alone.
func pattern(test string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
}

// ownArguments returns the arguments of a test without the flags of package testing.
func ownArguments(all []string) (own []string) {
	for i := 0; i < len(all); i++ {
		name, _, joined := strings.Cut(strings.TrimLeft(all[i], "-"), "=")
		known := flag.Lookup(name)
		if known == nil || !strings.HasPrefix(name, "test.") || !strings.HasPrefix(all[i], "-") {
			own = append(own, all[i])
		} else if _, boolean := known.Value.(interface{ IsBoolFlag() bool }); !joined && !boolean {
			i++ // its value
		}
	}
	return own
}

// buildFlags returns the flags of this test's build that change what it does.
func buildFlags() (flags []string) {
	info, known := debug.ReadBuildInfo()
	if !known {
		return nil
	}
	for _, s := range info.Settings {
		if s.Key == "-tags" || s.Key == "-race" {
			flags = append(flags, s.Key+"="+s.Value)
		}
	}
	return flags
}

// repetition is what the commands that repeat a run must name.
type repetition struct {
	// test is the name of the Go test, and seed the value of CAPSIZE_SEED.
	test, seed string
	// isDefault is true if the test repeats the run without that variable too.
	isDefault bool
}

// command returns the command that repeats the run.
func (r repetition) command() string {
	program, flags := workspace()+"go test", buildFlags()
	if lab := subtests.Command(); lab != "" { // It sets the workspace and the tags itself.
		program = lab
		flags = lists.Filter(flags, func(flag string) bool { return !strings.HasPrefix(flag, "-tags=") })
	}
	command := slices.Concat([]string{"-run", pattern(r.test)}, flags)
	if testing.Short() {
		command = append(command, "-short")
	}
	if own := ownArguments(os.Args[1:]); len(own) > 0 {
		command = slices.Concat(command, []string{"-args"}, own)
	}
	line := program + " " + lists.Join(command, " ", quoted)
	if r.isDefault {
		return line
	}
	return fmt.Sprintf("%s=%s %s", seedVariable, quoted(r.seed), line)
}

// workspace returns the assignment of GOWORK before a command, if the test was built with that variable.
func workspace() string {
	if path := os.Getenv("GOWORK"); filepath.IsAbs(path) {
		return "GOWORK=" + quoted(path) + " "
	}
	return ""
}

// debugCommand returns the command with which Delve builds the test with the hooks, and repeats the run in that
// process.
func (r repetition) debugCommand(ctx context.Context) string {
	hooks, err := overlay.Generate(ctx, startDirectory)
	if err != nil {
		return "none: " + err.Error()
	}
	overlayFlag, err := hooks.Flag()
	if err != nil {
		return "none: " + err.Error()
	}
	variables := fmt.Sprintf("%s=%s %s=0 %s=%s", overlayVariable, never, shrinkVariable, seedVariable, quoted(r.seed))
	if root := hooks.OwnRoot(); root != "" {
		variables += fmt.Sprintf(` GOTOOLCHAIN=local GOROOT=%s PATH=%s:"$PATH"`, quoted(root),
			quoted(filepath.Join(root, "bin")))
	}
	// Delve splits its build flags as a shell does.
	build := lists.Join(append(buildFlags(), overlay.Optimized, overlayFlag), " ", quoted)
	command := []string{"dlv", "test", "--build-flags=" + build, "--", "-test.run", pattern(r.test)}
	if testing.Short() {
		command = append(command, "-test.short")
	}
	return variables + " " + workspace() + lists.Join(append(command, ownArguments(os.Args[1:])...), " ", quoted)
}

// quoted returns a text as one word of a POSIX shell, which the variables before a command need on every system.
func quoted(text string) string {
	if words.IsPlain(text) {
		return text
	}
	return words.SingleQuoted(text)
}
