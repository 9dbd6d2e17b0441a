package release

import (
	"os"
	"path"
	"testing"
	"testing/fstest"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestAssertionsAreEnabledIfTheirSDKCompilesWithoutCgo(t *testing.T) {
	testenv.Slow(t)
	for imports, want := range map[string]string{"": assertionsTag, `import "C"`: ""} {
		dir := t.TempDir()
		err := os.CopyFS(dir, fstest.MapFS{
			"go.mod":           {Data: []byte("module " + path.Dir(assertionsPackage) + "\ngo 1.22\n")},
			"assert/assert.go": {Data: []byte("//go:build " + assertionsTag + "\n\npackage assert\n" + imports)},
		})
		if got := (Source{Assertions: true}).tagsIn(t.Context(), dir); err != nil || got != want {
			t.Errorf("with %q: the tags are %q: %v", imports, got, err)
		}
	}
}
