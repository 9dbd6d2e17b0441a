package main

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestTheGeneratedFilesAreCurrent(t *testing.T) {
	const checkout = "../../.."
	generated, err := generate(checkout)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range generated {
		if got, err := os.ReadFile(filepath.Join(checkout, name)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is not current (%v): run \"go generate .\" in the root directory", name, err)
		}
	}
}

func TestANewFolderIsListedWithoutItsTestsAndStrayFiles(t *testing.T) {
	root := t.TempDir()
	needed := map[string]string{
		"go.mod":                     "module example.test/m\n",
		"source.go":                  "package capsize\n",
		listFile:                     string(directives([]string{"removed.go"})),
		"cmd/checker/main.go":        "package main\nimport (_ \"example.test/m\"; _ \"example.test/m/internal/a/data\")\n",
		"cmd/checker/main_darwin.go": "package main\nimport _ \"example.test/m/internal/mac\"\n",
		"internal/mac/test.go":       "package mac\n",
		"internal/a/data/latest.go":  "package data\nimport _ \"embed\"\n//go:embed page.html\nvar page string\n",
		"internal/a/data/page.html":  "",
	}
	others := map[string]string{
		"cmd/checker/main_test.go":         "package main\nimport _ \"example.test/m/internal/helper\"\n",
		"cmd/checker/main_windows_test.go": "package main\n",
		"internal/helper/helper.go":        "package helper\n",
		"internal/a/data/.env":             "",
		"internal/a/data/notes.txt":        "",
		"internal/a/data/testdata/x.go":    "package x\n",
	}
	for _, files := range []map[string]string{needed, others} {
		for name, content := range files {
			path := filepath.Join(root, name)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	got, err := neededFiles(root)
	if want := slices.Sorted(maps.Keys(needed)); err != nil || !slices.Equal(got, want) {
		t.Errorf("the list has %q, want %q (%v)", got, want, err)
	}
}
