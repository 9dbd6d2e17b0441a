package simulation

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"
)

// pattern matches the name of the test alone.
func pattern(t *testing.T) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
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

// repeatLine returns the command that tries a seed of a plan again.
func repeatLine(t *testing.T, plan *Plan, seed uint64) string {
	words := []string{"go test -run '" + pattern(t) + "'"}
	if info, known := debug.ReadBuildInfo(); known {
		for _, s := range info.Settings {
			if s.Key == "-tags" || s.Key == "-race" {
				words = append(words, s.Key+"="+s.Value)
			}
		}
	}
	if testing.Short() {
		words = append(words, "-short")
	}
	for i, argument := range ownArguments(os.Args[1:]) {
		if i == 0 {
			words = append(words, "-args")
		}
		words = append(words, quoted(argument))
	}
	command := strings.Join(words, " ")
	if strings.HasPrefix(t.Name(), "Fuzz") { // its input has seed and faults
		return command
	}
	command = fmt.Sprintf("%s=%s %s", seedVariable, quoted(plan.textOf(seed)), command)
	if plan.exact {
		return exactVariable + "=1 " + command
	}
	return command
}
