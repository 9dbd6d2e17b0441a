package library

import (
	"os"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/systems/command"
)

// [Library.Spec] relies on this test, and does not try the settings itself.
func TestTheFileOfEachLibraryWorksWithEachValueOfItsSettings(t *testing.T) {
	for _, name := range []string{"dragonboat", "etcdraft", "hashicorp"} {
		file, err := os.ReadFile("../" + name + "/system.yaml")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := command.Parse(name, slices.Concat(file, storeFile), "."); err != nil {
			t.Error(err)
		}
	}
}
