package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// noteRow is a row of notes.yaml. It has exactly one of its four reasons.
type noteRow struct {
	// Complete says why nothing that the verdict claims was left unchecked.
	Complete string
	// AllowedBy names the statement of the user that allows what was left unchecked.
	AllowedBy string `yaml:"allowed-by"`
	// NotValid says what keeps the exit status from being 0 whenever something was left unchecked.
	NotValid string `yaml:"not-valid"`
	// PassesOn says which notes of other rows the code only copies or prints.
	PassesOn string `yaml:"passes-on"`
	// Notes has the beginning of each note, as [notesIn] returns it.
	Notes []string
}

// withoutVerdict are the directories whose notes accompany no verdict.
var withoutVerdict = []string{"ci", "internal/commands/draft", "internal/commands/bisect", "internal/run/probe/probetest", "internal/reports/live"}

// A CI job reads only the exit status, so a note must not be the only sign that something was left unchecked.
func TestEveryNoteHasARowThatSaysWhyTheStatusMayBeZero(t *testing.T) {
	text, err := os.ReadFile("notes.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var rows []noteRow
	if err := yaml.Unmarshal(text, &rows); err != nil {
		t.Fatal(err)
	}
	files := goFiles(t, false)
	hasWriter := make(map[string]bool)
	for name, file := range files {
		hasWriter[path.Dir(name)] = hasWriter[path.Dir(name)] || declaresNoteWriter(file)
	}
	places := make(map[string]string)
	for name, file := range files {
		if !slices.ContainsFunc(withoutVerdict, func(dir string) bool { return within(path.Dir(name), dir) }) {
			for _, note := range notesIn(file, hasWriter[path.Dir(name)]) {
				places[note] = name
			}
		}
	}
	for _, flaw := range flawsOfNotes(rows, places) {
		t.Error(flaw)
	}
}

// flawsOfNotes compares the table with the notes of the code, each of which is given with its file.
func flawsOfNotes(rows []noteRow, places map[string]string) (flaws []string) {
	unlisted := maps.Clone(places)
	for _, row := range rows {
		reasons := []string{row.Complete, row.AllowedBy, row.NotValid, row.PassesOn}
		if len(slices.DeleteFunc(reasons, func(reason string) bool { return reason == "" })) != 1 {
			flaws = append(flaws, "the row of "+strings.Join(row.Notes, ", ")+" needs exactly one reason")
		}
		for _, note := range row.Notes {
			if unlisted[note] == "" {
				flaws = append(flaws, "remove "+strconv.Quote(note)+" from notes.yaml: it is listed twice, or no code has it")
			}
			delete(unlisted, note)
		}
	}
	for _, note := range slices.Sorted(maps.Keys(unlisted)) {
		flaws = append(flaws, unlisted[note]+": add this line to a row of notes.yaml, or make the verdict unknown:\n    - "+
			strconv.Quote(note))
	}
	return flaws
}

var (
	// noteField matches the fields that hold notes.
	noteField = regexp.MustCompile(`^(Notes?|Caveats|Warnings|Remarks|Advice|LeftOut|Limits)$`)
	// noteWriter matches the functions whose arguments become a note.
	noteWriter = regexp.MustCompile(`^(Note(Error)?|noteLimit|[wW]arn|Skipped|LeaveOut|addAdvice)$`)
	// noteEvent matches the keys of the events that the verdict turns into notes.
	noteEvent = regexp.MustCompile(`^(pairs\.(Remark|Caveat|Unjudged|Stale|Full|Incomplete)|` +
		`evidence\.(Answers(LeftOut|Untested)|StatesUncompared|TablesEmpty))$`)
	// noteSource matches the functions, fields, variables and constants whose texts are notes, or parts of a verdict line.
	noteSource = regexp.MustCompile(`(^(note|caveat|warning|remark|notice)|Note|Caveat|Warning|Remark|Headline)s?($|Of|On)`)
	// otherSource matches the functions that return such texts too, although their names do not say so.
	otherSource = regexp.MustCompile(`^(verdict\.adviceOn\w+|tally\.(depthOf|qualified)|repeat\.Shortfall|` +
		`results\.doubts|reports\.(uncompared|unreached|left))$`)
	// notePrefix matches a text that is printed as a note, or as the summary of a skipped checker.
	notePrefix = regexp.MustCompile(`^(note|warning): |^(checkers\.)?NotChecked$`)
	need       = regexp.MustCompile(`^Need[A-Z]`)
	sentence   = regexp.MustCompile(`[a-zA-Z]{2},? [a-z]|[a-z] [a-z]{2}`)
)

// declaresNoteWriter reports whether a file has a function named note that takes a text. Many others only count.
func declaresNoteWriter(file *ast.File) bool {
	isText := func(field *ast.Field) bool { return field.Names[0].Name == "text" || field.Names[0].Name == "format" }
	return slices.ContainsFunc(file.Decls, func(declaration ast.Decl) bool {
		f, isFunction := declaration.(*ast.FuncDecl)
		return isFunction && f.Name.Name == "note" && slices.ContainsFunc(f.Type.Params.List, isText)
	})
}

// noteFinder collects the notes of one declaration.
type noteFinder struct {
	// function is the name of the declaration, or empty if that is no function.
	function string
	// isSource is true if every text that the function assigns or returns is a note.
	isSource bool
	// hasWriter is true if the package has a function named note that takes a text.
	hasWriter bool
	notes     []string
}

// notesIn returns the notes that a file writes. A note is identified by its package and its first words. If its text
// comes from elsewhere, the function that adds it and the expression stand for the words.
func notesIn(file *ast.File, hasWriter bool) (notes []string) {
	for _, declaration := range file.Decls {
		f := noteFinder{hasWriter: hasWriter}
		if function, isFunction := declaration.(*ast.FuncDecl); isFunction {
			f.function = function.Name.Name
			f.isSource = noteSource.MatchString(f.function) || otherSource.MatchString(file.Name.Name+"."+f.function)
		}
		for node := range ast.Preorder(declaration) {
			f.visit(node)
		}
		for _, note := range f.notes {
			notes = append(notes, file.Name.Name+": "+note)
		}
	}
	return notes
}

func (f *noteFinder) visit(node ast.Node) {
	switch n := node.(type) {
	case *ast.AssignStmt:
		for i := range min(len(n.Lhs), len(n.Rhs)) {
			f.assign(lastName(n.Lhs[i]), n.Rhs[i])
		}
	case *ast.ValueSpec:
		for i, value := range n.Values {
			f.assign(n.Names[i].Name, value)
		}
	case *ast.KeyValueExpr:
		f.assign(lastName(n.Key), n.Value)
	case *ast.RangeStmt:
		if table, isTable := n.X.(*ast.CompositeLit); isTable && noteSource.MatchString(lastName(n.Value)) {
			for _, row := range table.Elts {
				f.addText(row)
			}
		}
	case *ast.ReturnStmt:
		if f.isSource {
			f.addText(n.Results...)
		}
	case *ast.BinaryExpr:
		if notePrefix.MatchString(types.ExprString(n.X)) {
			f.add(n.Y)
		}
	case *ast.CallExpr:
		f.call(n)
	}
}

func (f *noteFinder) assign(name string, value ast.Expr) {
	call, isCall := value.(*ast.CallExpr)
	isAppended := isCall && lastName(call.Fun) == "append"
	added := []ast.Expr{value}
	if isAppended {
		added = call.Args[1:]
	}
	for _, e := range added {
		switch {
		case name == "Needs" && need.MatchString(lastName(e)):
			f.add(e)
		case isCopyOfNotes(e):
		case noteField.MatchString(name) && (isAppended || name == "Notes"):
			f.add(e)
		case f.isSource || noteSource.MatchString(name):
			f.addText(e)
		}
	}
}

func (f *noteFinder) call(call *ast.CallExpr) {
	name, args := lastName(call.Fun), call.Args
	_, isMethod := call.Fun.(*ast.SelectorExpr)
	hasLiteral := slices.ContainsFunc(args, func(e ast.Expr) bool { return leadingText(e) != "" })
	isMarked := slices.ContainsFunc(args, func(e ast.Expr) bool {
		return noteEvent.MatchString(types.ExprString(e)) || notePrefix.MatchString(leadingText(e))
	})
	switch {
	case name == "Note" && !hasLiteral: // Some methods of this name only count.
		f.addText(args...)
	case noteWriter.MatchString(name), name == "note" && isMethod && f.hasWriter, isMarked && hasLiteral:
		f.add(args...)
	case f.isSource && name == "add":
		f.addText(args...)
	}
}

// add adds the note that some expressions make up.
func (f *noteFinder) add(parts ...ast.Expr) {
	if len(parts) == 0 || f.addText(parts...) {
		return
	}
	last := parts[len(parts)-1]
	if !isCopyOfNotes(last) {
		f.notes = append(f.notes, f.function+" adds "+firstWords(strings.ReplaceAll(types.ExprString(last), `"`, "")))
	}
}

// addText adds the first sentence in some expressions, and reports whether there is one.
func (f *noteFinder) addText(parts ...ast.Expr) bool {
	for _, part := range parts {
		for node := range ast.Preorder(part) {
			if literal, isLiteral := node.(*ast.BasicLit); isLiteral && sentence.MatchString(leadingText(literal)) {
				f.notes = append(f.notes, firstWords(leadingText(literal)))
				return true
			}
		}
	}
	return false
}

// isCopyOfNotes reports whether an expression only copies, merges or clears notes that are found where they are made.
func isCopyOfNotes(e ast.Expr) bool {
	if call, isCall := e.(*ast.CallExpr); isCall {
		switch lastName(call.Fun) {
		case "Clone", "Clip", "Union", "Concat":
			return !slices.ContainsFunc(call.Args, func(arg ast.Expr) bool { return !isCopyOfNotes(arg) })
		case "Filter", "Map", "Rewrite":
			return isCopyOfNotes(call.Args[0])
		}
		e = call.Fun
	}
	name := lastName(e)
	return name == "nil" || noteField.MatchString(name) || noteSource.MatchString(name)
}

// leadingText returns the string literal with which an expression begins, or "" if there is none.
func leadingText(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BinaryExpr:
		return leadingText(e.X)
	case *ast.BasicLit:
		if e.Kind == token.STRING {
			text, _ := strconv.Unquote(e.Value) // The parser has accepted it.
			return text
		}
	}
	return ""
}

func firstWords(text string) string {
	const count = 8
	words := strings.Fields(text)
	return strings.Trim(strings.Join(words[:min(len(words), count)], " "), " ,.:;")
}

// lastName returns the name of a variable or of a field, or "" for any other expression.
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.Ident:
		return e.Name
	}
	return ""
}

func TestANewNoteIsFoundHoweverItIsAdded(t *testing.T) {
	for source, want := range map[string]string{
		`func f() { env.Note("only %d keys were read", n) }`:                        "only %d keys were read",
		`func f() { h.note(text) }`:                                                 "f adds text",
		`func f() { j.Notes = append(j.Notes, "it was "+what) }`:                    "it was",
		`func f() { j.Caveats = append(j.Caveats, e.Error) }`:                       "f adds e.Error",
		`func f() { j.Headline += ", but not all of it" }`:                          "but not all of it",
		`func f() { fmt.Fprintln(out, "warning: it is ignored") }`:                  "warning: it is ignored",
		`func f() { c.record(pairs.Caveat, "a loss is missed") }`:                   "a loss is missed",
		`func f() R { return R{Summary: checkers.NotChecked + "there is no log"} }`: "there is no log",
		`func f() { r.Needs = checkers.NeedTraces }`:                                "f adds checkers.NeedTraces",
		`func sampleCaveat() string { return "this is a sample" }`:                  "this is a sample",
		`func f() { all.Notes = lists.Union(all.Notes, one.Notes) }`:                "",
		`func f() { activity.Note(); say("this is no note") }`:                      "",
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "p.go", "package p; "+source, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(notesIn(file, true), "; "); strings.TrimPrefix(got, "p: ") != want {
			t.Errorf("%s: found %q, want %q", source, got, want)
		}
	}
}

func TestATableOfNotesWithAGapIsRefused(t *testing.T) {
	places := map[string]string{"it is so": "p.go"}
	listed := []string{"it is so"}
	for want, rows := range map[string][]noteRow{
		"":                   {{Complete: "Because.", Notes: listed}},
		"add this line":      {{Complete: "Because."}},
		"exactly one reason": {{Notes: listed}},
		"listed twice":       {{Complete: "Because.", Notes: listed}, {AllowedBy: "--flag", Notes: listed}},
		"no code has it":     {{Complete: "Because.", Notes: append(listed, "it was so")}},
	} {
		flaws := strings.Join(flawsOfNotes(rows, places), "\n")
		if (flaws == "") != (want == "") || !strings.Contains(flaws, want) {
			t.Errorf("%+v: %q, want %q", rows, flaws, want)
		}
	}
}
