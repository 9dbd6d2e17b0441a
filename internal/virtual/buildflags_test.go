package virtual

import (
	"reflect"
	"strings"
	"testing"
)

func TestBuildFlagsAreReadAsTheGoCommandDoes(t *testing.T) {
	got, err := parseBuildFlags([]string{
		"-trimpath", "--tags", "a b", "-mod=vendor",
		`-ldflags=-s -w -X main.version=1.2=3 -X 'example.com/x.name=two words' -checklinkname=0`,
	})
	want := buildFlags{
		tags: "a,b", mod: "vendor", linker: []string{"-checklinkname=0"},
		variables: map[string]string{"main.version": "1.2=3", "example.com/x.name": "two words"},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestABuildFlagThatWouldHaveNoEffectIsRefused(t *testing.T) {
	for want, words := range map[string][]string{
		"-race cannot be simulated":     {"-race"},
		"-linkmode cannot be simulated": {"-ldflags", "-linkmode=external"},
		"want importpath.name=value":    {"-ldflags=-X version"},
		"-tags has no value":            {"-tags"},
		`"b" is no flag`:                {"-tags=a", "b"},
	} {
		if _, err := parseBuildFlags(words); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", words, err, want)
		}
	}
}

func FuzzBuildFlags(f *testing.F) {
	f.Add("-tags\x00a\x00-ldflags=-X 'main.v=1' -s")
	f.Fuzz(func(t *testing.T, words string) {
		flags, err := parseBuildFlags(strings.Split(words, "\x00"))
		for variable := range flags.variables {
			if err == nil && !strings.Contains(variable, ".") {
				t.Errorf("the variable %q has no package", variable)
			}
		}
	})
}
