package compat

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// The comparison is in the module ci/tools, which pins apidiff.
func TestTheGoAPIIsCompatible(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	run(t, filepath.Join(root, "ci", "tools"), "go", "test", "-count=1", ".", fmt.Sprint("-update=", *update))
}
