package rundir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestGitIgnoresOnlyADirectoryOfRunsThatCapsizeHasMade(t *testing.T) {
	existing := t.TempDir()
	made := filepath.Join(existing, "out", "runs")
	for _, runs := range []string{existing, made + "/", made} {
		if _, err := Create(runs, "test", time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	for dir, want := range map[string]bool{existing: false, filepath.Dir(made): false, made: true} {
		rules, _ := os.ReadFile(filepath.Join(dir, ".gitignore"))
		if ignored := strings.HasSuffix(string(rules), "\n*\n"); ignored != want {
			t.Errorf("%s has the rules %q", dir, rules)
		}
	}
}
