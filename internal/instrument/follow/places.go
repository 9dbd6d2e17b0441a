package follow

import (
	"errors"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// Side says where code goes in relation to what a [Query] names.
type Side int

// These are the sides.
const (
	// Before is in front of the statement that contains the text.
	Before Side = iota
	// After follows the statement that contains the text.
	After
	// Around encloses the call that the text begins with.
	Around
	// Entry is the beginning of each of the functions.
	Entry
	// Field is the beginning of the struct type that the text names.
	Field
)

// LastArgument stands in code for the last argument of the call that the text of its [Query] begins with.
const LastArgument = "$argument"

// Query describes places in the release, and the code for them.
type Query struct {
	Side Side
	// Text occurs at each place in File. If there are Functions, each must have it, and other places do not count.
	File, Text string
	Functions  []string
	// Code may use the variables that the release has at the places.
	Code string
	// Prologue runs at the beginning of the function that gets the code. It may be empty.
	Prologue string
	// IsDeferred is true if the code runs when its function returns. It then moves only into a helper that ends the work
	// of that function.
	IsDeferred bool
	// IsExact is true if a statement of the release may not be missing, even if an equal one remains in its function.
	IsExact bool
}

// Place is a place of the changed package, with the code of a [Query] in the names that are valid there.
type Place struct {
	At Position
	// End is the end of the call, if the side is [Around].
	End  Position
	Code string
	// Entry is the beginning of the function, where the prologue belongs.
	Entry    Position
	Prologue string
	// NamesGoroutines is true if the function is unchanged, and has a later function literal that starts goroutines. Go
	// numbers the literals of a function, so one more would change the names of those goroutines.
	NamesGoroutines bool
}

// site is a step of the changed package that corresponds to one of the release.
type site struct {
	before, after *step
	// alignment has the step of the changed package.
	alignment *alignment
	// text is the position of the query's text in the release.
	text token.Pos
}

// Find returns the places of the changed package that correspond to those of a query. It fails unless it finds all of
// them, because code that sees only some events of a kind would cause false alarms.
func (c *Comparison) Find(q Query) (places []Place, err error) {
	if q.Side == Field {
		return c.findField(q)
	}
	sites, err := c.sitesOf(q)
	if err != nil {
		return nil, err
	}
	var chosen []*step
	for _, s := range sites {
		place, at, err := c.placeAt(s, q)
		if err != nil {
			where := c.changed.position(s.after.node.Pos()).Shown
			return nil, fmt.Errorf("its code does not fit at %s:%d: %w", where.Filename, where.Line, err)
		}
		chosen = append(chosen, at)
		same := slices.IndexFunc(places, func(other Place) bool { return other.At == place.At })
		if same < 0 {
			places = append(places, place)
		} else if places[same] != place {
			return nil, fmt.Errorf("several places with %q have become one, but need different code", q.Text)
		}
	}
	for _, at := range chosen {
		if !c.isOnlyReachedFrom(at, chosen) {
			return nil, fmt.Errorf("%q has moved into %s, which other code calls too", q.Text, at.frame.function.Name)
		}
	}
	return places, nil
}

func (c *Comparison) findField(q Query) ([]Place, error) {
	if d := c.counterparts[c.release.byObject[c.release.types.Scope().Lookup(q.Text)]]; d != nil {
		if spec, isType := d.node.(*ast.TypeSpec); isType {
			if fields, isStruct := spec.Type.(*ast.StructType); isStruct {
				return []Place{{At: c.changed.position(fields.Fields.Opening + 1), Code: q.Code}}, nil
			}
		}
	}
	return nil, fmt.Errorf("the struct %s was not found", q.Text)
}

// sitesOf follows the steps that a query names in the release. It adds the new steps that have the same shape.
func (c *Comparison) sitesOf(q Query) (sites []site, err error) {
	var missing, added []site
	var functions []string
	for _, a := range c.alignments {
		for _, s := range c.stepsNamedBy(q, a) {
			functions = append(functions, s.before.frame.function.Name.Name)
			s.after = a.partnerOf(s.before)
			if s.after != nil && c.doesTheSame(s, q) {
				sites = append(sites, s)
			} else {
				missing = append(missing, s)
			}
			added = c.addNewSteps(added, s, q)
		}
	}
	for _, name := range q.Functions {
		if !slices.Contains(functions, name) {
			return nil, notFound(q, name)
		}
	}
	// Equal statements of one function may have been merged.
	missing = slices.DeleteFunc(missing, func(s site) bool {
		isTwin := func(other site) bool { return other.alignment == s.alignment && other.before.shape == s.before.shape }
		return !q.IsExact && slices.ContainsFunc(sites, isTwin)
	})
	switch {
	case len(missing) > len(added):
		return nil, notFound(q, missing[0].before.frame.function.Name.Name)
	case len(functions) == 0:
		return nil, notFound(q, q.File)
	}
	return append(sites, added...), nil
}

func notFound(q Query, where string) error {
	if q.Side == Entry {
		return fmt.Errorf("the function %s was not found", where)
	}
	return fmt.Errorf("the statement of %s with %q was not found", where, q.Text)
}

// stepsNamedBy returns the steps of the release that a query names in one function and its helpers.
func (c *Comparison) stepsNamedBy(q Query, a *alignment) (named []site) {
	for i, s := range a.before {
		isInFile := c.release.position(s.node.Pos()).File == q.File
		isInFunction := len(q.Functions) == 0 || slices.Contains(q.Functions, s.frame.function.Name.Name)
		if !isInFile || !isInFunction || (q.Side == Entry) != (i == 0) {
			continue
		}
		offset := strings.Index(c.release.textOf(s.node.Pos(), s.node.End()), q.Text)
		text := s.node.Pos() + token.Pos(offset)
		if offset >= 0 && !isInLiteral(s.node, text) {
			named = append(named, site{before: s, alignment: a, text: text})
		}
	}
	return named
}

func isInLiteral(node ast.Node, at token.Pos) bool {
	for n := range ast.Preorder(node) {
		if literal, is := n.(*ast.FuncLit); is && literal.Body.Pos() <= at && at < literal.End() {
			return true
		}
	}
	return false
}

// doesTheSame reports whether the changed step still has the functions and the constants that the text names. If the
// text names no function, it must have the fields too.
func (c *Comparison) doesTheSame(s site, q Query) bool {
	call := callAt(s.before, s.text)
	for n := range ast.Preorder(s.before.node) {
		id, isName := n.(*ast.Ident)
		if !isName || id.Pos() < s.text || id.End() > s.text+token.Pos(len(q.Text)) {
			continue
		}
		object := c.release.info.ObjectOf(id)
		_, isConstant := object.(*types.Const)
		_, isNil := object.(*types.Nil)
		isNeeded := isConstant || isNil || call == nil && !c.release.isLocal(object) || call != nil && id == calleeOf(call)
		if isNeeded && s.after.words[c.nameWord(c.release, id)] == 0 {
			return false
		}
	}
	return true
}

// callAt returns the call of a step that begins at a position, or nil.
func callAt(s *step, at token.Pos) *ast.CallExpr {
	for _, call := range s.calls {
		if call.Pos() == at {
			return call
		}
	}
	return nil
}

// addNewSteps adds the steps that the release lacks, and that have the shape of one of its steps. They are copies of
// it, or it has moved there.
func (c *Comparison) addNewSteps(added []site, like site, q Query) []site {
	for _, a := range c.alignments {
		if len(q.Functions) > 0 && a != like.alignment {
			continue
		}
		for _, s := range a.after {
			isAdded := func(other site) bool { return other.after == s }
			if s.shape == like.before.shape && a.partnerOf(s) == nil && !slices.ContainsFunc(added, isAdded) {
				added = append(added, site{before: like.before, after: s, alignment: a, text: like.text})
			}
		}
	}
	return added
}

// placeAt returns the place for a site, and its step. If a helper lacks a variable or has other callers, the code goes
// to the call of the helper instead, provided that nothing happens in between.
func (c *Comparison) placeAt(s site, q Query) (place Place, at *step, err error) {
	v := make(votes)
	c.vote(v, s.before, s.after)
	for _, before := range s.alignment.before {
		if after := s.alignment.partnerOf(before); after != nil {
			c.vote(v, before, after)
		}
	}
	if call := callAt(s.before, s.text); call != nil && len(call.Args) > 0 {
		argument := c.release.textOf(call.Args[len(call.Args)-1].Pos(), call.Rparen)
		q.Code = strings.ReplaceAll(q.Code, LastArgument, argument)
	}
	for at = s.after; ; at = at.frame.caller {
		place, err = c.placeBeside(at, s, q, v)
		isShared := !c.isOnlyReachedFrom(at, []*step{at})
		if err == nil && !isShared || q.Side == Around || !canMoveToCaller(at) {
			return place, at, err
		}
	}
}

func canMoveToCaller(s *step) bool {
	if !s.isFirst || s.frame.call == nil {
		return false
	}
	switch s.frame.caller.node.(type) {
	case *ast.GoStmt, *ast.DeferStmt:
		return false
	}
	return s.frame.caller.words["&&"]+s.frame.caller.words["||"] == 0
}

// isOnlyReachedFrom reports whether each call of the helpers around a step leads to one of some steps.
func (c *Comparison) isOnlyReachedFrom(s *step, all []*step) bool {
	for f := s.frame; f.caller != nil; f = f.outer() {
		callers := make(map[ast.Node]bool)
		for _, other := range all {
			for g := other.frame; other.node == s.node && g.caller != nil; g = g.outer() {
				if g.function == f.function {
					callers[g.caller.node] = true
				}
			}
		}
		if len(callers) < len(c.changed.byObject[c.changed.info.Defs[f.function.Name]].users) {
			return false
		}
	}
	return true
}

// changesStateAfter reports whether the changed function does more after a helper has returned.
func (a *alignment) changesStateAfter(helper *frame) bool {
	if helper.caller == nil {
		return false
	}
	later := a.after[slices.Index(a.after, helper.caller)+1:]
	return slices.ContainsFunc(later, func(s *step) bool { return a.changed.changesState(s.node) })
}

var errNoRoom = errors.New("no statement can be added there")

// placeBeside returns the place at a step, which is that of a site or one that calls its helper.
func (c *Comparison) placeBeside(at *step, s site, q Query, v votes) (place Place, err error) {
	entry := translation{
		Comparison: c, votes: v, frame: at.frame,
		from: s.before.frame.function.Body.Lbrace + 1, to: at.frame.function.Body.Lbrace + 1,
	}
	t := entry
	switch {
	case q.IsDeferred && s.alignment.changesStateAfter(at.frame):
		return place, errNoRoom
	case q.Side == Entry:
	case q.Side == Before && at.statement != nil:
		t.from = s.before.node.Pos()
		t.to = at.statement.Pos()
	case q.Side == After && at.statement == at.node:
		t.from = s.before.node.End()
		t.to = at.node.End()
	case q.Side == Around:
		call := c.sameCall(s)
		if call == nil {
			return place, errNoRoom
		}
		t.from = s.text
		t.to = call.Pos()
		place.End = c.changed.position(call.End())
	default:
		return place, errNoRoom
	}
	place.At = c.changed.position(t.to)
	place.NamesGoroutines = s.alignment.isUnchanged() && c.changed.hasStartingLiteral(at.frame.function, t.to)
	place.Entry = c.changed.position(entry.to)
	place.Code, err = t.translate(q.Code)
	if err != nil {
		return place, err
	}
	place.Prologue, err = entry.translate(q.Prologue)
	return place, err
}

// sameCall returns the call in the changed step that corresponds to the one at the text, or nil.
func (c *Comparison) sameCall(s site) *ast.CallExpr {
	before := callAt(s.before, s.text)
	for _, call := range s.after.calls {
		name := calleeOf(call)
		if before != nil && name != nil && c.nameWord(c.changed, name) == c.nameWord(c.release, calleeOf(before)) {
			return call
		}
	}
	return nil
}
