package bisect

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// The script imitates Cargo: it copies the file version to the target directory if that is newer.
func TestABisectionLeavesASharedTargetDirectoryAlone(t *testing.T) {
	const compile = `mkdir -p "$CARGO_TARGET_DIR/debug" && cp -u version "$CARGO_TARGET_DIR/debug/store"`
	for name, c := range map[string]struct {
		afterwards, from string
		isKeptApart      bool
	}{
		"the script uses the variable":   {`cp "$CARGO_TARGET_DIR/debug/store" store`, "store", true},
		"the file names the directory":   {"true", "SHARED/debug/store", true},
		"the script names the directory": {`cp "$FIXED_DIR/debug/store" store`, "store", false},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRepo(t)
			shared := t.TempDir()
			t.Setenv("CARGO_TARGET_DIR", shared)
			t.Setenv("FIXED_DIR", shared)
			r.write("build.sh", compile+" && "+c.afterwards)
			good := r.commit("good")
			r.commit("bad")
			users := repo{t, shared}
			users.write("debug/store", "bad")
			from := move{"SHARED", shared}.apply(c.from)
			r.write("store.yaml", "name: store\ndirectory: "+r.dir+"\ninstall: [sh, build.sh]\nfiles: [{from: "+from+"}]\n"+
				"ports: {client: {number: 8000}}\nstart: [./store]\nclient: {program: [cat], swaps: false}\n")
			b := builderOf(t, r)
			if err := b.tree.switchTo(t.Context(), good); err != nil {
				t.Fatal(err)
			}
			if err := b.build(t.Context(), fileOfRun); err != nil {
				t.Fatal(err)
			}
			built, err := readSystemFile(b.systemFile)
			if err != nil {
				t.Fatal(err)
			}
			program := built.Files[0].From
			if !filepath.IsAbs(program) {
				program = filepath.Join(built.Directory, program)
			}
			if got, _ := os.ReadFile(program); string(got) != "good" {
				t.Errorf("the good commit has the program %q", got)
			}
			left, _ := os.ReadFile(filepath.Join(shared, "debug", "store"))
			if (string(left) == "bad") != c.isKeptApart || (len(b.tree.notes) == 0) != c.isKeptApart {
				t.Errorf("the shared directory has the program %q, and the notes are %q", left, b.tree.notes)
			}
		})
	}
}

func builderOf(t *testing.T, r repo) *builder {
	file, err := readSystemFile(filepath.Join(r.dir, "store.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	tree, err := newWorkTree(r.dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := tree.remove(); err != nil || files.Exists(tree.root) {
			t.Errorf("the work tree remains: %v", err)
		}
	})
	plan := harness.DefaultPlan()
	plan.System = "command"
	failed := &failure{file: file, checkout: r.dir, repository: r.dir}
	failed.Outcome = &trial.Outcome{Plan: plan}
	return &builder{failure: failed, tree: tree, toTree: move{r.dir, tree.root}}
}
