package overlay

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestTheWorkflowsUseTheTestedToolchain(t *testing.T) {
	paths, _ := filepath.Glob("../../../.github/workflows/*.yml")
	var used []string
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil || strings.Contains(string(text), "go-version-file") {
			t.Errorf("%s must not install the oldest Go that go.mod allows: %v", path, err)
		}
		for _, version := range regexp.MustCompile(`\b1\.\d\d\.\d+\b`).FindAllString(string(text), -1) {
			used = append(used, "go"+version)
		}
	}
	slices.Sort(used)
	if used = slices.Compact(used); !slices.Equal(used, []string{tested}) {
		t.Errorf("the workflows use %q, want %q", used, tested)
	}
}
