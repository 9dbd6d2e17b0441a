package virtual

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// buildFlags are the flags of the go command that change what a simulated program does.
type buildFlags struct {
	tags         string // separated by commas
	mod, modFile string
	variables    map[string]string // the values of -ldflags=-X, by "importpath.name"
	linker       []string          // its other flags
}

// Flags that only change the file that a build writes, or what it prints.
var (
	ignoredFlags       = []string{"a", "buildvcs", "trimpath", "v", "x"}
	ignoredLinkerFlags = []string{"s", "w", "buildid"}
)

// parseBuildFlags reads the key build-flags of a system file.
func parseBuildFlags(words []string) (flags buildFlags, err error) {
	for len(words) > 0 {
		var name, value string
		name, value, words, err = nextFlag(words, "tags", "mod", "modfile", "ldflags")
		switch {
		case err != nil:
		case name == "tags":
			flags.tags = strings.Join(strings.Fields(value), ",")
		case name == "mod" && value == "mod": // it would change go.mod, and a copy of that is completed anyway
			flags.mod = "readonly"
		case name == "mod":
			flags.mod = value
		case name == "modfile":
			flags.modFile = value
		case name == "ldflags":
			err = flags.addLinkerFlags(value)
		case !slices.Contains(ignoredFlags, name):
			err = fmt.Errorf("-%s cannot be simulated: want -tags, -ldflags, -mod or -modfile, each word as an element "+
				"of the list", name)
		}
		if err != nil {
			return flags, fmt.Errorf("build-flags: %w", err)
		}
	}
	return flags, nil
}

// quotedWord matches a word of -ldflags, which the go command lets quotes enclose as a whole.
var quotedWord = lazy.Compile(`'([^']*)'|"([^"]*)"|(\S+)`)

func (f *buildFlags) addLinkerFlags(text string) (err error) {
	var words []string
	for _, match := range quotedWord.FindAllStringSubmatch(text, -1) {
		words = append(words, match[1]+match[2]+match[3])
	}
	for len(words) > 0 {
		var name, value string
		name, value, words, err = nextFlag(words, "X", "checklinkname", "buildid")
		variable, content, assigns := strings.Cut(value, "=")
		switch {
		case err != nil:
			return fmt.Errorf("-ldflags: %w", err)
		case name == "X" && (!assigns || !strings.Contains(variable, ".")):
			return fmt.Errorf("-ldflags: -X %s: want importpath.name=value", value)
		case name == "X" && f.variables == nil:
			f.variables = map[string]string{variable: content}
		case name == "X":
			f.variables[variable] = content
		case name == "checklinkname":
			f.linker = append(f.linker, "-checklinkname="+value)
		case !slices.Contains(ignoredLinkerFlags, name):
			return fmt.Errorf("-ldflags: -%s cannot be simulated: want -X, -checklinkname, -s or -w", name)
		}
	}
	return nil
}

// nextFlag takes a flag from words. The value of one of withValue may be the next word.
func nextFlag(words []string, withValue ...string) (name, value string, rest []string, err error) {
	if !strings.HasPrefix(words[0], "-") {
		return "", "", nil, fmt.Errorf("%q is no flag: a value with a comma or a space needs quotes in a list", words[0])
	}
	name, value, hasValue := strings.Cut(strings.TrimLeft(words[0], "-"), "=")
	switch {
	case hasValue || !slices.Contains(withValue, name):
		return name, value, words[1:], nil
	case len(words) == 1:
		return "", "", nil, fmt.Errorf("-%s has no value", name)
	}
	return name, words[1], words[2:], nil
}
