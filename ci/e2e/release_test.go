package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// The test builds a release for this platform twice.
func TestAReleaseRunsAndIsReproducible(t *testing.T) {
	testenv.Nightly(t)
	needDocker(t)
	const version = "v0.1.0"
	dist := filepath.Join(t.TempDir(), "dist")
	make := func() string {
		command(t, "../..", []string{"CAPSIZE_DIST=" + dist}, "ci/release", version, "linux/amd64")
		sums, err := os.ReadFile(filepath.Join(dist, "SHA256SUMS"))
		if err != nil {
			t.Fatal(err)
		}
		return string(sums)
	}
	first := make()
	if again := make(); again != first || strings.Count(first, "\n") != 3 {
		t.Errorf("two builds of the same commit differ:\n%s\n%s", first, again)
	}

	archive, deb := t.TempDir(), t.TempDir()
	command(t, "", nil, "tar", "-xzf", filepath.Join(dist, "capsize-v0.1.0-linux-amd64.tar.gz"), "-C", archive)
	command(t, "", nil, "dpkg-deb", "-x", filepath.Join(dist, "capsize_0.1.0_amd64.deb"), deb)
	for _, root := range []string{filepath.Join(archive, "capsize"), filepath.Join(deb, "usr")} {
		for _, name := range []string{
			"man/man1/checker.1.gz", "man/man1/checker-run.1.gz", "bash-completion/completions/checker",
			"zsh/vendor-completions/_checker", "fish/vendor_completions.d/checker.fish",
		} {
			if info, err := os.Stat(filepath.Join(root, "share", name)); err != nil || info.Size() == 0 {
				t.Errorf("%s is missing or empty: %v", name, err)
			}
		}
	}
	command(t, t.TempDir(), nil, filepath.Join(deb, "usr/bin/checker"), "conform", "--system=etcd-raft", "--nodes=3")
	image := strings.ToLower("capsize-release:" + filepath.Base(filepath.Dir(archive)))
	command(t, "", nil, "docker", "import", "-c", `ENTRYPOINT ["/usr/bin/checker"]`, "-c", "WORKDIR /runs", filepath.Join(dist, "capsize-v0.1.0-image-amd64.tar.gz"), image)
	t.Cleanup(func() { _ = exec.Command("docker", "rmi", image).Run() })
	for _, program := range [][]string{{filepath.Join(archive, "capsize", "checker")}, {filepath.Join(deb, "usr/bin/checker")}, {"docker", "run", "--rm", image}} {
		says := command(t, t.TempDir(), nil, program[0], append(program[1:], "version")...)
		if !regexp.MustCompile(`^Capsize v0\.1\.0 \([0-9a-f]{12}`).MatchString(says) {
			t.Errorf("%q prints the version %s", program, says)
		}
		command(t, t.TempDir(), nil, program[0], append(program[1:], "run", "--nodes=3", "--time-limit=5s")...) // must exit with 0
	}
}
