package lazy

import (
	"os"
	"testing"
)

func panics(f func()) (panicked bool) {
	defer func() { panicked = recover() != nil }()
	f()
	return false
}

func TestAProgramCompilesAtTheFirstUseAndATestAtOnce(t *testing.T) {
	defer func(name string) { os.Args[0] = name }(os.Args[0])
	os.Args[0] = "lazy.test"
	if !panics(func() { Compile("(") }) {
		t.Error("a test has not noticed a wrong pattern")
	}
	os.Args[0] = "checker"
	wrong := Compile("(")
	if wrong.String() != "(" || !panics(func() { wrong.MatchString("") }) {
		t.Error("a wrong pattern was used")
	}
	if got := Compile(`n(\d)`).ReplaceAllString("n1 n2", "$1"); got != "1 2" {
		t.Errorf("got %q", got)
	}
}
