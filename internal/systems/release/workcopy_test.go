package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
)

// The program prints a word of its own module, of one that its go.mod replaces, and of one that its go.work uses. The
// node requires a later version than the one that is replaced.
var projects = fstest.MapFS{
	"go.work": {Data: []byte("go 1.22\nuse (\n./server@1\n./used\n)\n")},
	"server@1/go.mod": {Data: []byte("module example.org/server/v2\ngo 1.22\n" +
		"require (\nexample.org/replaced v1.0.0\nexample.org/used v1.0.0\n)\n" +
		"replace example.org/replaced v1.0.0 => \"../re placed\"\nreplace example.org/unused => ../gone\n")},
	"server@1/server.go": {Data: []byte("package server\nconst Word = \"first\"\n")},
	"server@1/cmd/main.go": {Data: []byte(`package main
import ("example.org/replaced"; "example.org/server/v2"; "example.org/used")
func main() { print(server.Word, " ", replaced.Word, " ", used.Word) }`)},
	"re placed/go.mod":  {Data: []byte("module example.org/replaced\n")},
	"re placed/word.go": {Data: []byte("package replaced\nconst Word = \"replaced\"\n")},
	"used/go.mod":       {Data: []byte("module example.org/used\n")},
	"used/word.go":      {Data: []byte("package used\nconst Word = \"used\"\n")},
	"node/go.mod": {Data: []byte("module example.org/node\ngo 1.22\nrequire example.org/server/v2 v2.5.0\n" +
		"require example.org/replaced v1.1.0\n")},
	"node/go.sum": {},
	"node/main.go": {Data: []byte(`package main
import ("example.org/replaced"; "example.org/server/v2")
func main() { print(server.Word, " ", replaced.Word) }`)},
}

func TestAWorkingCopyIsBuiltAsItWasWhenItsRunsBegan(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("GOPROXY", "off")
	t.Setenv("GOWORK", "")
	root := workcopy.Locate("", t.TempDir())
	if err := os.CopyFS(root, projects); err != nil {
		t.Fatal(err)
	}
	const module = "example.org/server/v2"
	dir := filepath.Join(root, "server@1")
	output := func(program string, err error) string {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		out, _ := exec.CommandContext(t.Context(), program).CombinedOutput()
		return string(out)
	}
	first := Builder{Built: new(Programs)}
	later := Builder{Built: new(Programs)}
	defer first.Built.Remove()
	defer later.Built.Remove()
	for _, c := range []struct {
		builder       Builder
		written, want string
	}{{first, "first", "first"}, {later, "other", "other"}, {first, "other", "first"}} {
		source := []byte("package server\nconst Word = \"" + c.written + "\"\n")
		if err := os.WriteFile(filepath.Join(dir, "server.go"), source, 0o644); err != nil {
			t.Fatal(err)
		}
		server := Source{Name: "server", Module: module, Version: dir, Package: module + "/cmd"}
		if got, want := output(c.builder.Build(t.Context(), server)), c.want+" replaced used"; got != want {
			t.Errorf("the server prints %q, want %q", got, want)
		}
		node := Node{Name: "node", Dir: filepath.Join(root, "node"), Module: module, WorkingCopy: dir}
		if got, want := output(c.builder.BuildNode(t.Context(), node)), c.want+" replaced"; got != want {
			t.Errorf("the node prints %q, want %q", got, want)
		}
	}
	if entries, _ := os.ReadDir(dir); len(entries) != 3 {
		t.Errorf("the builds have changed the working copy: %v", entries)
	}
}
