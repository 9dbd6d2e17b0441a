package e2e

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/ci/internal/libraryedit"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/systems/library"
)

func TestALibraryWhoseCodeIsRenamedIsValidAndLosesNoCheck(t *testing.T) {
	testenv.Nightly(t)
	for _, l := range []library.Library{library.Hashicorp, library.EtcdRaft, library.Dragonboat} {
		t.Run(l.Name, func(t *testing.T) {
			dir := t.TempDir()
			if err := libraryedit.CopyRelease(t.Context(), dir, l.Module, shipped.Release(l.Name)); err != nil {
				t.Fatal(err)
			}
			if err := libraryedit.Rename(t.Context(), dir, "./..."); err != nil {
				t.Fatal(err)
			}
			c := newChecker(t, "simulate", "--system", l.Name, "--system-version", dir, "--known=shipped", "--budget=1m",
				"--shrink=0")
			if err := c.Start(); err != nil {
				t.Fatal(err)
			}
			status := c.status(t)
			t.Log(c.out.String())
			if status != 0 || strings.Contains(c.out.String(), "the library hooks for") {
				t.Errorf("the status is %d, or a check is lost", status)
			}
		})
	}
}
