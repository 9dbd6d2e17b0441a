package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/compression"
)

// endless is a pipe of comments that never ends.
type endless struct{}

func (endless) Read(p []byte) (int, error) { return copy(p, bytes.Repeat([]byte("#"), len(p))), nil }

func TestOnlyATextWithinTheLimitIsRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "plan.yaml")
	if _, err := Read(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	for _, c := range []struct {
		beginning string
		size      int64
		want      error
	}{
		{"nodes: 3", maxBytes, nil},
		{"nodes: 3", maxBytes + 1, errTooLarge},
		{"\x1f\x8b\x08", 100, compression.ErrCompressed},
		{"\x28\xb5\x2f\xfd", 100, compression.ErrCompressed},
	} {
		text := c.beginning + strings.Repeat(" ", int(c.size)-len(c.beginning))
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Read(path)
		if !errors.Is(err, c.want) || err != nil && !strings.Contains(err.Error(), path) {
			t.Errorf("%q with %d bytes: %v, want %v", c.beginning, c.size, err, c.want)
		}
	}
	if _, err := ReadAll(endless{}); !errors.Is(err, errTooLarge) {
		t.Errorf("an endless pipe: %v", err)
	}
}

type sample struct {
	Env  map[string]int
	Step struct{ At, For int }
}

func decoded(text string) (s sample, err error) {
	err = Decode([]byte(text), &s)
	return s, err
}

func TestKeysThatBeginWithXHoldAnchors(t *testing.T) {
	got, err := decoded(`
x-one: &one {a: 1, b: 1}
x-two: &two {<<: *one, b: 2, c: 2}
x-step: &step {at: 5}
env: {<<: [*two, {c: 3, d: 3}], a: 4, x-e: 5}
step: *step`)
	want := map[string]int{"a": 4, "b": 2, "c": 2, "d": 3, "x-e": 5}
	if err != nil || !reflect.DeepEqual(got.Env, want) || got.Step.At != 5 {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestMistakesRemainErrorsWithTheirLines(t *testing.T) {
	nested := "x-0: &0 [a, a, a, a, a, a, a, a, a, a]\n"
	for i := range 9 {
		nested += fmt.Sprintf("x-%d: &%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*%d, ", i), 10))
	}
	for text, want := range map[string]string{
		"x-a: 1\ny-a: 1":                  "line 2: field y-a not found",
		"step: {x-a: 1}":                  "line 1: field x-a not found",
		"x-a: &a {ta: 1}\nstep: {<<: *a}": "line 1: field ta not found",
		"x-a: &a 1\nstep: {<<: *a}":       "line 1: << needs keys with values",
		"x-a: &a [*a]":                    "line 1: the anchor a contains itself",
		"x-a: 1\nenv: {a: 1, a: 2}":       `line 2: the key a occurs twice`,
		nested:                            "which is the limit",
	} {
		if _, err := decoded(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60q: %v, want %s", text, err, want)
		}
	}
}

func FuzzExpand(f *testing.F) {
	f.Add("x-a: &a {b: [1, &c 2]}\nd: {<<: [*a], e: *c}")
	f.Fuzz(func(t *testing.T, text string) {
		var document yaml.Node
		if yaml.Unmarshal([]byte(text), &document) != nil || len(document.Content) == 0 || Expand(document.Content[0]) != nil {
			return
		}
		for open := document.Content; len(open) > 0; open = append(open[1:], open[0].Content...) {
			if open[0].Kind == yaml.AliasNode {
				t.Fatalf("the alias in line %d remains", open[0].Line)
			}
		}
	})
}

func TestAPipeHasTheSameTextAtEachRead(t *testing.T) {
	for _, text := range []string{"first: 1\n", "second: 2\n"} {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = r.Close() })
		_, err = w.WriteString(text)
		if err := errors.Join(err, w.Close()); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if got, err := Read(fmt.Sprint("/dev/fd/", r.Fd())); err != nil || string(got) != text {
				t.Errorf("got %q, %v, want %q", got, err, text)
			}
		}
	}
}
