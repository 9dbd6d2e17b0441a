package workcopy

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

const requiresLog = "module example.org/raft\ngo 1.22\nrequire x.org/log v1.5.0\n"

func TestADirectiveIsFollowedAsInTheUsersBuildOrIsAnError(t *testing.T) {
	t.Setenv("GOWORK", "")
	for name, c := range map[string]struct{ mod, work, want string }{
		"the required version": {mod: requiresLog + "replace x.org/log v1.5.0 => ../fork", want: "[{x.org/log /fork}]"},
		"another version": {
			mod: requiresLog + "replace x.org/log v1.4.0 => ../gone", want: "[{x.org/log@v1.4.0 /gone}]",
		},
		"a version before any version": {
			mod:  requiresLog + "replace x.org/log => ../gone\nreplace x.org/log v1.5.0 => y.org/log v1.0.0",
			want: "[{x.org/log y.org/log@v1.0.0}]",
		},
		"a missing directory": {
			mod: requiresLog + "replace x.org/log => ../gone", want: "go.mod:4: cannot replace x.org/log: /gone does not exist",
		},
		"a forbidden module": {mod: requiresLog + "replace x.org/no => ../gone", want: "[{x.org/no /gone}]"},
		"an unlisted dependency": {
			mod: "module example.org/raft\ngo 1.16\nreplace x.org/log v1.5.0 => ../fork", want: "require the module",
		},
		"go.work before go.mod": {
			mod: requiresLog + "replace x.org/log => ../gone", work: "use ./raft\nreplace x.org/log => ./fork",
			want: "[{x.org/log /fork}]",
		},
		"a directive of another module in go.work": {
			mod: requiresLog, work: "use ./raft\nuse ./app", want: "[{x.org/app /app} {x.org/log /fork}]",
		},
		"a missing module in go.work": {mod: requiresLog, work: "use ./raft\nuse ./gone", want: "open /gone/go.mod"},
		"a go.work of other modules":  {mod: requiresLog, work: "use ./app", want: "[] <nil>"},
	} {
		root := Locate("", t.TempDir())
		write(t, root, "raft/go.mod", c.mod)
		write(t, root, "fork/go.mod", "module x.org/log\n")
		write(t, root, "app/go.mod", "module x.org/app\ngo 1.22\nreplace x.org/log => ../fork\n")
		if c.work != "" {
			write(t, root, "go.work", "go 1.22\n"+c.work)
		}
		got := fmt.Sprint(Replacements(t.Context(), filepath.Join(root, "raft")))
		if !strings.Contains(filepath.ToSlash(strings.ReplaceAll(got, root, "")), c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestTheStateCoversADirectoryThatReplacesADependency(t *testing.T) {
	root := newRepository(t)
	dir := filepath.Join(root, "raft")
	fork := filepath.Join(newRepository(t), "raft")
	write(t, dir, "go.mod", fmt.Sprintf("%sreplace x.org/log => %q\n", requiresLog, fork))
	runGit(t, root, "commit", "--quiet", "--all", "--message=replace")
	before := read(t, dir)
	if before.Modified || !strings.Contains(before.String(), "x.org/log from "+fork+" at ") {
		t.Errorf("with a committed fork: %#v", before)
	}
	write(t, fork, "raft.go", "package changed\n")
	if after := read(t, dir); !after.Modified || after.Digest == before.Digest {
		t.Errorf("with an edited fork: %#v", after)
	}
}
