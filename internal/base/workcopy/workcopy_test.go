package workcopy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func write(t *testing.T, dir, name, text string) {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func runGit(t *testing.T, dir string, args ...string) string {
	t.Helper()
	identity := []string{"-C", dir, "-c", "user.name=test", "-c", "user.email=test@example.org"}
	out, err := exec.CommandContext(t.Context(), "git", append(identity, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("git %s: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// newRepository returns a repository with a module in its directory raft.
func newRepository(t *testing.T) string {
	t.Helper()
	root := Locate("", t.TempDir())
	write(t, root, "raft/go.mod", "module example.org/raft\n")
	write(t, root, "raft/raft.go", "package raft\n")
	write(t, root, "README", "")
	runGit(t, root, "init", "--quiet")
	runGit(t, root, "add", ".")
	runGit(t, root, "commit", "--quiet", "--message=first")
	return root
}

func read(t *testing.T, dir string) State {
	t.Helper()
	state, err := Read(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	return state
}

func TestOnlyChangesOfTrackedFilesAndNewSourceModifyAWorkingCopy(t *testing.T) {
	for file, modified := range map[string]bool{
		"raft/raft.go": true, "raft/new/new.go": true, "README": true, "beside/new.go": true,
		"raft/runs/latest/run.json": false,
	} {
		root := newRepository(t)
		write(t, root, file, "package changed\n")
		state := read(t, filepath.Join(root, "raft"))
		if state.Modified != modified || state.Commit != runGit(t, root, "rev-parse", "HEAD") || state.Checkout != root ||
			strings.HasSuffix(state.String(), " with changes") != modified {
			t.Errorf("%s: %+v", file, state)
		}
	}
}

func TestACopyThatGitDoesNotTrackHasNoCommit(t *testing.T) {
	for _, dir := range []string{t.TempDir(), filepath.Join(newRepository(t), "copy")} {
		write(t, dir, "go.mod", "module example.org/raft\n")
		if state := read(t, dir); state.Commit != "" || state.Digest == "" || state.GitError != "" {
			t.Errorf("%+v", state)
		}
	}
}

func TestACheckoutThatGitRefusesIsNotSaidToHaveNoCommit(t *testing.T) {
	dir := filepath.Join(newRepository(t), "raft")
	t.Setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1")
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1")
	t.Setenv("GIT_CONFIG_COUNT", "0")
	if text := read(t, dir).String(); !strings.Contains(text, "safe.directory") || strings.Contains(text, "no Git") {
		t.Error(text)
	}
}

func TestADirectoryWithoutTheModuleIsExplained(t *testing.T) {
	root := t.TempDir()
	write(t, root, "right/go.mod", "// module other\r\nmodule \"example.org/raft\" // ours\r\n")
	write(t, root, "fork/go.mod", "module example.org/fork\n")
	for dir, want := range map[string]string{
		"right": "", "fork": "it has example.org/fork", ".": "no go.mod", "gone": "does not exist", "fork/go.mod": "is a file",
	} {
		err := Check(filepath.Join(root, dir), "example.org/raft")
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", dir, err, want)
		}
	}
}

func TestARequirementIsNotTakenFromAReplacement(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "go.mod", "replace (\r\n\ta v1.0.0 => ../a\r\n)\r\nrequire a v1.2.0\r\nrequire (\r\n\tb v0.1.0 // indirect\r\n)\r\n")
	for module, want := range map[string]string{"a": "v1.2.0", "b": "v0.1.0", "c": ""} {
		if got := Required(dir, module); got != want {
			t.Errorf("%s: %q, want %q", module, got, want)
		}
	}
}

func TestTheParentOfALinkedDirectoryIsThatOfItsTarget(t *testing.T) {
	root := Locate("", t.TempDir())
	write(t, root, "projects/tests/README", "")
	write(t, root, "projects/raft/go.mod", "")
	if err := os.Symlink(filepath.Join(root, "projects", "tests"), filepath.Join(root, "link")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(filepath.Join(root, "link"))
	if got, want := Locate("", "../raft"), filepath.Join(root, "projects", "raft"); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
