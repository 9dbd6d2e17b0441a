package main

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestAChangeAffectsItsPackageAndTheImporters(t *testing.T) {
	tree := make(fstest.MapFS)
	for name, imported := range map[string]string{
		"a/a.go": "fmt", "b/b.go": module + "/a", "c/c_test.go": module + "/a", "d/d.go": module + "/deleted",
		"d/testdata/x/x.go": module + "/a", "nested/e/e.go": "fmt", "ci/lint/lint_test.go": "fmt",
	} {
		tree[name] = &fstest.MapFile{Data: []byte(`package p; import "` + imported + `"`)}
	}
	all, err := readImports(tree)
	if err != nil {
		t.Fatal(err)
	}
	for changed, want := range map[string]string{
		"":                  "",
		"a/a.go":            "a b c",
		"a/page/style.css":  "a b c",
		"a/a_test.go":       "a",
		"b/b.go d/d.go":     "b d",
		"d/testdata/x/x.go": "d",
		"deleted/x.go":      "d",
		"docs/faults.md":    "ci/lint",
		"nested/go.mod":     "nested/e",
		"go.sum":            "a b c ci/lint d nested/e",
	} {
		if got := strings.Join(all.affectedBy(strings.Fields(changed)), " "); got != want {
			t.Errorf("%q affects %q, want %q", changed, got, want)
		}
	}
}
