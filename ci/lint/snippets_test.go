package lint

import (
	"fmt"
	"go/ast"
	"go/doc/comment"
	"go/parser"
	"go/scanner"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var goBlock = regexp.MustCompile("(?ms)^```go\n(.*?)^```")

// Go code in a page or a comment is also in a file that CI compiles, such as an Example.
func TestGoCodeInTextsCompiles(t *testing.T) {
	code := make(map[string]string) // by where it is
	for page, text := range docTexts(t) {
		for i, found := range goBlock.FindAllStringSubmatch(text, -1) {
			code[fmt.Sprintf("%s, block %d", page, i+1)] = found[1]
		}
	}
	var compiled strings.Builder
	for name, file := range goFiles(t, true) {
		if ast.IsGenerated(file) {
			continue // The code in its comments is copied from files that are compiled.
		}
		for _, group := range file.Comments {
			for i, text := range goCode(group.Text()) {
				code[fmt.Sprintf("%s, comment %.40q, block %d", name, group.Text(), i+1)] = text
			}
		}
		text, err := os.ReadFile(filepath.Join("../..", name))
		if err != nil {
			t.Fatal(err)
		}
		compiled.WriteString(tokens(string(text)) + "\n")
	}
	for where, text := range code {
		if !strings.Contains(compiled.String(), tokens(text)) {
			t.Errorf("%s: no Go file has this code: write an Example with it\n%s", where, text)
		}
	}
	if len(code) < 3 {
		t.Errorf("only %d blocks found", len(code))
	}
}

// goCode returns the blocks of a comment that are Go.
func goCode(text string) (blocks []string) {
	for _, block := range new(comment.Parser).Parse(text).Content {
		code, ok := block.(*comment.Code)
		if !ok {
			continue
		}
		for _, form := range []string{"package p; %s", "package p; func _() { %s\n}"} {
			file, err := parser.ParseFile(token.NewFileSet(), "", fmt.Sprintf(form, code.Text), 0)
			if err == nil && len(file.Decls) > 0 {
				blocks = append(blocks, code.Text)
				break
			}
		}
	}
	return blocks
}

// tokens returns code without comments and layout.
func tokens(code string) string {
	var s scanner.Scanner
	files := token.NewFileSet()
	s.Init(files.AddFile("", -1, len(code)), []byte(code), nil, 0)
	var list strings.Builder
	for {
		_, kind, text := s.Scan()
		if kind == token.EOF {
			return list.String()
		}
		if kind == token.SEMICOLON {
			text = ";"
		}
		fmt.Fprintf(&list, "%s%s ", kind, text)
	}
}

func TestGoCodeIsFoundAndCompared(t *testing.T) {
	const text = "Use it:\n\n\tx := F(1) // why\n\tx.G()\n\nand not:\n\n\tvoter --> learner\n"
	blocks := goCode(text)
	if len(blocks) != 1 {
		t.Fatalf("blocks %q", blocks)
	}
	for code, has := range map[string]bool{"func f() {\n\t\tx :=  F(1)\n\n\t\tx.G()\n}": true, "x := F(2)\nx.G()": false} {
		if strings.Contains(tokens(code), tokens(blocks[0])) != has {
			t.Errorf("%q has the code: %t, want %t", code, !has, has)
		}
	}
}
