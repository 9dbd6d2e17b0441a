//go:build linux

package simulator

import (
	"os"
	"path"
	"path/filepath"
	"testing"
)

func TestTheAssertionsOfEachProcessAreSaved(t *testing.T) {
	s := prepared(t)
	n := s.hosts.nodes["n1"]
	for range 2 {
		if err := os.WriteFile(filepath.Join(n.host.Dir(), path.Base(n.withAssertions()[0])), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	err := s.saveNode(n)
	if saved, _ := filepath.Glob(filepath.Join(n.results, "assertions.jsonl*")); err != nil || len(saved) != 2 {
		t.Errorf("%q: %v", saved, err)
	}
}
