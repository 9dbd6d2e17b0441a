package lint

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/systems/command"
)

// The systems themselves are not installed where this test runs.
func TestFilesOfPublicSystemsAreValidAndListed(t *testing.T) {
	page := docTexts(t)["docs/real-bugs.md"]
	directories, err := filepath.Glob("../../docs/examples/systems/*")
	if err != nil || len(directories) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	for _, directory := range directories {
		name := filepath.Base(directory)
		spec, err := command.Load(filepath.Join(directory, name+".yaml"))
		if err != nil {
			t.Error(err)
			continue
		}
		for _, argument := range spec.Client.Program {
			if strings.HasSuffix(argument, ".py") {
				if _, err := os.Stat(filepath.Join(directory, argument)); err != nil {
					t.Errorf("%s: client.program: %v", name, err)
				}
			}
		}
		if !strings.Contains(page, "(examples/systems/"+name+"/"+name+".yaml)") {
			t.Errorf("docs/real-bugs.md has no link to the file of %s", name)
		}
	}
}
