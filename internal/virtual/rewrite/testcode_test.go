package rewrite

import (
	"go/ast"
	"go/parser"
	"go/token"
	"testing"
)

func TestMocksAndHelpersOfTestsAreRecognized(t *testing.T) {
	for _, c := range []struct {
		file, source string
		want         bool
	}{
		{"testing.go", "package raft; func wait() {}", true},
		{"inmem_store.go", "package raft; func get() {}", true},
		{"env.go", "package rafttest; func tick() {}", true},
		{"fsm.go", "package raft; type MockFSM int; func (*MockFSM) Apply() {}", true},
		{"fsm.go", "package raft; func cluster(t *testing.T) {}", true},
		{"sink.go", "package raft\n// Sink is only\n// suitable for testing.\ntype Sink int\nfunc NewSink() {}", true},
		{"latest.go", "package attest; func mockingbird() {}", false},
		{"log.go", "package raft\n// holds tests whether the log has an entry.\nfunc holds() {}", false},
		{"fsm.go", "package raft; type MockFSM int; func (*Log) Apply() {}", false},
	} {
		file, err := parser.ParseFile(token.NewFileSet(), c.file, c.source, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		if got := testCodeOf(c.file, file).has(file.Decls[len(file.Decls)-1].(*ast.FuncDecl)); got != c.want {
			t.Errorf("%s: %s: %t", c.file, c.source, got)
		}
	}
}
