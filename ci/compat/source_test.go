package compat

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// This file finds in the source what the docs promise, and neither an exported type nor a help text shows.

// inspect calls visit with the nodes of the Go files below a directory, except tests.
func inspect(t *testing.T, below string, visit func(ast.Node)) {
	t.Helper()
	err := filepath.WalkDir(filepath.Join(root, below), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			visit(node)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// literal returns the value of a string literal, and "" for any other node.
func literal(node ast.Node) (text string) {
	if l, ok := node.(*ast.BasicLit); ok && l != nil && l.Kind == token.STRING {
		text, _ = strconv.Unquote(l.Value) // the parser has checked it
	}
	return text
}

// callOf returns the receiver and name of a called function, such as "flag.Int", and its first literal argument.
func callOf(node ast.Node) (function, argument string) {
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return "", ""
	}
	for _, arg := range call.Args {
		if argument = literal(arg); argument != "" {
			return types.ExprString(call.Fun), argument
		}
	}
	return "", ""
}

// userDocs returns the text of the README, of the pages in docs, and of the page on the reference node.
func userDocs(t *testing.T) string {
	pages, err := filepath.Glob(filepath.Join(root, "docs", "*.md"))
	must(t, err)
	var text strings.Builder
	for _, page := range append(pages, filepath.Join(root, "README.md"), filepath.Join(root, "raftnode", "README.md")) {
		text.WriteString(read(t, page))
	}
	return text.String()
}

// promised returns the names that count. A new baseline gets only those that the docs show. A comparison gets all,
// because a name keeps working when the docs no longer mention it.
func promised(names []string, docs string) []string {
	if !*update {
		return names
	}
	shown := regexp.MustCompile(`[\w-]+`).FindAllString(docs, -1)
	return slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(shown, name) })
}

var (
	variableName = regexp.MustCompile(`^([A-Z]+(?:_[A-Z]+)+)(?:=.*)?$`)
	// notForUsers matches the variable of Capsize's own tests, and the constants of Linux and gRPC that the docs show.
	notForUsers = regexp.MustCompile(`^(CAP|RLIMIT|NET|SYS|AUDIT)_|^CAPSIZE_TEST_LEVEL$|_(EXISTS|EXCEEDED|FOUND|EXHAUSTED)$`)
)

// namedVariables returns the environment variables of the docs that the product reads or sets.
func namedVariables(t *testing.T) (names []string) {
	for _, below := range []string{
		"capsizetest", "cli", "clusters", "harness", "internal", "nemesis", "reports", "simulation", "systems",
	} {
		inspect(t, below, func(node ast.Node) {
			if match := variableName.FindStringSubmatch(literal(node)); match != nil && !notForUsers.MatchString(match[1]) {
				names = append(names, match[1])
			}
		})
	}
	return promised(names, userDocs(t))
}

var routePattern = regexp.MustCompile(`^([A-Z]+ )?/[\w{}$./]*$`)

// routes returns the routes of the reference node, of the web pages, and of the nodes on Raft libraries.
func routes(t *testing.T) (lines []string) {
	inspect(t, "raftnode/server", func(node ast.Node) {
		if row, ok := node.(*ast.CompositeLit); ok && len(row.Elts) == 3 && literal(row.Elts[1]) != "" {
			if first := literal(row.Elts[0]); strings.HasPrefix(first, "raftnode_") {
				lines = append(lines, "raftnode metric "+first)
			} else {
				lines = append(lines, "raftnode "+first+" /"+literal(row.Elts[1]))
			}
		}
		if function, name := callOf(node); strings.HasSuffix(function, ".query") {
			lines = append(lines, "raftnode ?"+name)
		}
	})
	inspect(t, "internal/commands/serve", func(node ast.Node) {
		if entry, ok := node.(*ast.KeyValueExpr); ok && routePattern.MatchString(literal(entry.Key)) {
			lines = append(lines, "checker serve "+literal(entry.Key))
		}
	})
	inspect(t, "systems/library/store", func(node ast.Node) {
		if function, pattern := callOf(node); strings.HasSuffix(function, ".HandleFunc") {
			lines = append(lines, "library store "+pattern)
		}
	})
	return lines
}

// taggedFields returns the JSON fields of the structs below a directory that a page describes. The lines begin with a
// label and name nothing of the source, so that pages, packages and types can move.
func taggedFields(t *testing.T, below, page, label string) (lines []string) {
	var names []string
	inspect(t, below, func(node ast.Node) {
		if field, ok := node.(*ast.Field); ok {
			name, _, _ := strings.Cut(reflect.StructTag(literal(field.Tag)).Get("json"), ",")
			names = append(names, name)
		}
	})
	for _, name := range promised(names, read(t, filepath.Join(root, page))) {
		lines = append(lines, label+" ."+name)
	}
	return lines
}
