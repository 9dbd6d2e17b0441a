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
	"strconv"
	"strings"
	"testing"
)

// This file finds in the source what neither an exported type nor a help text shows.

// inspect calls visit with the nodes of the Go files below a directory, except tests, and with each file's directory.
func inspect(t *testing.T, below string, visit func(dir string, node ast.Node)) {
	t.Helper()
	err := filepath.WalkDir(filepath.Join(root, below), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		dir, err := filepath.Rel(root, filepath.Dir(path))
		ast.Inspect(file, func(node ast.Node) bool { visit(filepath.ToSlash(dir), node); return true })
		return err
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

var flagFunction = regexp.MustCompile(`^flags?\.(String|Bool|U?[iI]nt(64)?|Float64|Duration|Func|Text)?(Var)?$|\.Flag$`)

// declaredFlags returns the flags of the programs outside of cmd: the nodes on Raft libraries, and the tools in ci.
func declaredFlags(t *testing.T) (lines []string) {
	for _, below := range []string{"systems", "ci/soak", "ci/storm"} {
		inspect(t, below, func(dir string, node ast.Node) {
			if function, name := callOf(node); flagFunction.MatchString(function) {
				lines = append(lines, dir+" --"+name)
			}
		})
	}
	return lines
}

var (
	variableName = regexp.MustCompile(`^([A-Z]+(?:_[A-Z]+)+)=?$`)
	// notForUsers matches the variables that one process of Capsize sets for another, and names that are no variables.
	notForUsers = regexp.MustCompile(`^(CAPSIZE_(SIMULATION|AGENT_WORKER|MAELSTROM_BRIDGE)|(CGO|RLIMIT|NET|SYS|AUDIT|PRETTY)_)`)
)

// namedVariables returns the environment variables that the product reads or sets, wherever their names stand.
func namedVariables(t *testing.T) (lines []string) {
	for _, below := range []string{
		"capsizetest", "cli", "clusters", "harness", "internal", "nemesis", "reports", "simulation", "systems",
	} {
		inspect(t, below, func(dir string, node ast.Node) {
			match := variableName.FindStringSubmatch(literal(node))
			if match != nil && dir != "internal/base/testenv" && !notForUsers.MatchString(match[1]) {
				lines = append(lines, match[1])
			}
		})
	}
	return lines
}

var routePattern = regexp.MustCompile(`^([A-Z]+ )?/[\w{}$./]*$`)

// routes returns the routes of the reference node, of the web pages, and of the nodes on Raft libraries.
func routes(t *testing.T) (lines []string) {
	inspect(t, "raftnode/server", func(_ string, node ast.Node) {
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
	inspect(t, "internal/commands/serve", func(_ string, node ast.Node) {
		if entry, ok := node.(*ast.KeyValueExpr); ok && routePattern.MatchString(literal(entry.Key)) {
			lines = append(lines, "checker serve "+literal(entry.Key))
		}
	})
	inspect(t, "systems/library/store", func(_ string, node ast.Node) {
		if function, pattern := callOf(node); strings.HasSuffix(function, ".HandleFunc") {
			lines = append(lines, "library store "+pattern)
		}
	})
	return lines
}

// taggedFields returns the JSON fields of the structs below a directory, each with the name of its function or type.
func taggedFields(t *testing.T, below string) (lines []string) {
	var owner string
	var end token.Pos
	inspect(t, below, func(_ string, node ast.Node) {
		switch node := node.(type) {
		case *ast.File:
			end = 0
		case *ast.FuncDecl:
			owner, end = node.Name.Name, node.End()
		case *ast.TypeSpec:
			if node.Pos() > end {
				owner = node.Name.Name
			}
		case *ast.Field:
			if name, _, _ := strings.Cut(reflect.StructTag(literal(node.Tag)).Get("json"), ","); name != "" {
				lines = append(lines, below+" "+owner+" ."+name)
			}
		}
	})
	return lines
}
