package statements

import (
	"go/ast"
	"go/token"
	"slices"
)

// Source is a Go file that the user can edit, as it was when the program was built.
type Source struct {
	Path string
	Text string
	// FirstMark is the index in [Profile].Marks of the first of the file's marks.
	FirstMark int
}

// Layout says where a file gets marks, and which code each mark stands for. Marks are finer than blocks, because a node
// that enters a block may crash, or wait for ever, before its second statement.
//
// A layout depends only on the syntax, so the build and the reader of a profile can each compute it.
type Layout struct {
	Marks []Mark
	spans []Span
	// numbers has the index of each mark.
	numbers map[Mark]int
	// gotos has the positions of the goto statements, by their labels.
	gotos map[string][]token.Pos
}

// Mark is a place at which a program records that it has come there.
type Mark struct {
	Form Form
	At   token.Pos
	// End is the end of the if statement, if Form is [BeforeElseIf].
	End token.Pos
}

// Form says which syntax a mark needs.
type Form int

const (
	// AsStatement is a place where a statement may stand.
	AsStatement Form = iota
	// BeforeOperand is the beginning of the right operand of && or ||.
	BeforeOperand
	// BeforeElseIf is the beginning of an if statement that directly follows an else.
	BeforeElseIf
	// AsElse is the end of an if statement that has no else.
	AsElse
)

// Span is a piece of code with the indexes of its marks.
type Span struct {
	from, to token.Pos
	// Begun is set when the code begins to run.
	Begun int
	// True and False are set when the condition to which the code belongs has had this result. Outside of a condition
	// they are set when the statement begins.
	True, False int
	// IsUncertain is true if the code can be skipped although Begun is set, because no mark fits there.
	IsUncertain bool
}

// LayoutOf returns the layout of a file. A generated file has no marks.
func LayoutOf(file *ast.File) *Layout {
	l := &Layout{numbers: make(map[Mark]int)}
	if !ast.IsGenerated(file) {
		l.gotos = gotosIn(file)
		ast.Inspect(file, l.visit)
	}
	return l
}

func gotosIn(file *ast.File) map[string][]token.Pos {
	gotos := make(map[string][]token.Pos)
	for n := range ast.Preorder(file) {
		if branch, is := n.(*ast.BranchStmt); is && branch.Tok == token.GOTO && branch.Label != nil {
			gotos[branch.Label.Name] = append(gotos[branch.Label.Name], branch.Pos())
		}
	}
	return gotos
}

// SpansAt returns the smallest and the largest span around a position. Outside of functions there are none.
func (l *Layout) SpansAt(at token.Pos) (inner, outer Span, found bool) {
	for _, s := range l.spans {
		if at < s.from || at >= s.to {
			continue
		}
		if !found {
			outer = s
		}
		// The syntax is visited from the outside in.
		inner = s
		found = true
	}
	return inner, outer, found
}

func (l *Layout) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.GenDecl:
		// An expression with a mark is no longer constant.
		return n.Tok == token.VAR
	case *ast.FuncDecl:
		if n.Body != nil {
			l.addSpan(n.Pos(), n.End(), l.entryOfBlock(n.Body))
		}
	case *ast.LabeledStmt:
		l.addLabeled(n)
	case *ast.SwitchStmt:
		return l.visitSwitch(n.Body, n.Init, n.Tag)
	case *ast.TypeSwitchStmt:
		return l.visitSwitch(n.Body, n.Init, n.Assign)
	case *ast.SelectStmt:
		return l.visitSwitch(n.Body)
	case *ast.BlockStmt:
		l.addList(n.Lbrace, n.List)
	case *ast.CaseClause:
		l.addSpan(n.Pos(), n.Colon, l.entry(n.Colon, n.Body))
		l.addList(n.Colon, n.Body)
		if len(n.List) > 1 {
			l.addUncertain(n.List[1].Pos(), n.Colon)
		}
	case *ast.CommClause:
		l.addSpan(n.Pos(), n.Colon, l.entry(n.Colon, n.Body))
		l.addList(n.Colon, n.Body)
	case *ast.IfStmt:
		l.addIf(n)
	case *ast.ForStmt:
		l.spans = append(l.spans, l.headerOf(n, n.Body))
		if n.Post != nil {
			l.addUncertain(n.Post.Pos(), n.Post.End())
		}
	case *ast.RangeStmt:
		l.spans = append(l.spans, l.headerOf(n, n.Body))
	case *ast.BinaryExpr:
		if n.Op == token.LAND || n.Op == token.LOR {
			l.addOperand(n.Y)
		}
	}
	return true
}

// visitSwitch visits the parts of a switch or a select, whose body is not a list of statements.
func (l *Layout) visitSwitch(body *ast.BlockStmt, header ...ast.Node) bool {
	for _, part := range header {
		if part != nil {
			ast.Inspect(part, l.visit)
		}
	}
	for _, clause := range body.List {
		ast.Inspect(clause, l.visit)
	}
	return false
}

// addList adds the statements that follow a brace or a colon. The span of each includes the gap before it, and the
// last span includes the gap after it, so that a place from which code was removed has a mark too.
func (l *Layout) addList(opening token.Pos, list []ast.Stmt) {
	from := opening + 1
	if len(list) == 0 {
		l.addSpan(from, from+1, l.entry(opening, nil))
	}
	for _, statement := range list {
		l.addSpan(from, statement.End()+1, l.number(Mark{At: EntryOf(statement).Pos()}))
		from = statement.End()
	}
}

func (l *Layout) addIf(n *ast.IfStmt) {
	header := l.headerOf(n, n.Body)
	switch other := n.Else.(type) {
	case *ast.BlockStmt:
		header.False = l.entryOfBlock(other)
	case *ast.IfStmt:
		header.False = l.number(Mark{Form: BeforeElseIf, At: other.Pos(), End: other.End()})
		l.addSpan(other.Pos(), other.End(), header.False)
	default:
		header.False = l.number(Mark{Form: AsElse, At: n.End()})
	}
	l.spans = append(l.spans, header)
}

// addLabeled makes a statement uncertain if a goto can jump past its mark. It is then only known whether its function
// has run.
func (l *Layout) addLabeled(n *ast.LabeledStmt) {
	_, span, _ := l.SpansAt(n.Pos())
	isInFunction := func(at token.Pos) bool { return span.from <= at && at < span.to }
	if EntryOf(n) != n || !slices.ContainsFunc(l.gotos[n.Label.Name], isInFunction) {
		return
	}
	span.from, span.to = n.Pos(), n.End()
	span.IsUncertain = true
	l.spans = append(l.spans, span)
}

func (l *Layout) addUncertain(from, to token.Pos) {
	span, _, _ := l.SpansAt(from)
	span.from, span.to = from, to
	span.IsUncertain = true
	l.spans = append(l.spans, span)
}

// headerOf returns the span of the code that decides whether the body of a statement runs.
func (l *Layout) headerOf(n ast.Stmt, body *ast.BlockStmt) Span {
	whole, _, _ := l.SpansAt(n.Pos())
	return Span{
		from: n.Pos(), to: body.Lbrace, Begun: whole.Begun, True: l.entryOfBlock(body), False: whole.Begun,
		IsUncertain: whole.IsUncertain,
	}
}

// addOperand adds an operand that may be skipped. It has the results of the condition that it is a part of.
func (l *Layout) addOperand(operand ast.Expr) {
	span, _, inFunction := l.SpansAt(operand.Pos())
	if !inFunction {
		return
	}
	span.from, span.to = operand.Pos(), operand.End()
	span.Begun = l.number(Mark{Form: BeforeOperand, At: operand.Pos()})
	l.spans = append(l.spans, span)
}

func (l *Layout) addSpan(from, to token.Pos, mark int) {
	l.spans = append(l.spans, Span{from: from, to: to, Begun: mark, True: mark, False: mark})
}

func (l *Layout) entryOfBlock(block *ast.BlockStmt) int { return l.entry(block.Lbrace, block.List) }

// entry returns the first mark of the statements that follow a brace or a colon.
func (l *Layout) entry(opening token.Pos, list []ast.Stmt) int {
	if len(list) == 0 {
		return l.number(Mark{At: opening + 1})
	}
	return l.number(Mark{At: EntryOf(list[0]).Pos()})
}

// number returns the index of a mark, and adds the mark if it is new.
func (l *Layout) number(mark Mark) int {
	if _, exists := l.numbers[mark]; !exists {
		l.numbers[mark] = len(l.Marks)
		l.Marks = append(l.Marks, mark)
	}
	return l.numbers[mark]
}

// EntryOf returns the statement before which a mark stands. That is after a label, so that a goto counts, unless
// break or continue may name the label, which must then stay at its statement.
func EntryOf(first ast.Stmt) ast.Stmt {
	labeled, is := first.(*ast.LabeledStmt)
	if !is {
		return first
	}
	switch labeled.Stmt.(type) {
	case *ast.ForStmt, *ast.RangeStmt, *ast.SwitchStmt, *ast.TypeSwitchStmt, *ast.SelectStmt, *ast.EmptyStmt:
		return first
	}
	return labeled.Stmt
}
