package release

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
)

func TestReplacedModulesOfAReleaseAreReplacedInItsBuild(t *testing.T) {
	path := filepath.Join(t.TempDir(), "go.mod")
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("module example.org/m\nreplace (\nexample.org/a => example.org/b v1.2.3\nexample.org/c v1.0.0 => example.org/c v1.0.1\nexample.org/d => ../d\n)\n")
	got, err := replacementsOfRelease(path)
	if want := []string{"-replace=example.org/a=example.org/b@v1.2.3", "-replace=example.org/c@v1.0.0=example.org/c@v1.0.1"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
	write("modul example.org/m\n")
	if _, err := replacementsOfRelease(path); err == nil || !strings.Contains(err.Error(), "modul") {
		t.Errorf("an invalid go.mod: %v", err)
	}
}

func TestAProgramForAnotherPlatformHasItsOwnBuild(t *testing.T) {
	foreign := Builder{Target: clusters.Platform{OS: "linux", Arch: "riscv64"}}
	if !slices.Contains(foreign.environment(), "GOARCH=riscv64") || (Builder{}).environment() != nil {
		t.Errorf("the variables are %q, and %q for this machine", foreign.environment(), Builder{}.environment())
	}
	if foreign.targetSuffix() == (Builder{}).targetSuffix() {
		t.Error("the programs of both platforms have one path")
	}
}

func TestKeepReturnsTheFileAgain(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	for range 2 {
		path, err := Keep("x.conf", []byte("a: 1\n"))
		if err != nil {
			t.Fatal(err)
		}
		if data, err := os.ReadFile(path); err != nil || string(data) != "a: 1\n" {
			t.Errorf("%q, %v", data, err)
		}
	}
}

func TestAFailedDownloadGivesOnlyItsReason(t *testing.T) {
	t.Setenv("GOPROXY", "off")
	err := Source{Module: "example.org/store", Version: "v1.0.0"}.require(t.Context(), nil, t.TempDir())
	const want = "module lookup disabled by GOPROXY=off"
	if err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want an error that ends with %q", err, want)
	}
}
