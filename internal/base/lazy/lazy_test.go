package lazy

import "testing"

func panics(f func()) (panicked bool) {
	defer func() { panicked = recover() != nil }()
	f()
	return false
}

func TestAPatternIsCompiledAtItsFirstUse(t *testing.T) {
	wrong := Compile("(")
	if wrong.String() != "(" || !panics(func() { wrong.MatchString("") }) {
		t.Error("a wrong pattern was used")
	}
	if got := Compile(`n(\d)`).ReplaceAllString("n1 n2", "$1"); got != "1 2" {
		t.Errorf("got %q", got)
	}
}
