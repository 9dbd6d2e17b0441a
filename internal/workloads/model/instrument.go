package model

import (
	"fmt"
	"slices"
	"strings"

	"go.starlark.net/starlark"
	"go.starlark.net/syntax"
)

// This file routes the operators and the calls of a model through functions of ours, because Starlark has no hooks for
// two things. An [unknown] value must learn with what it is compared. And a step must cost as much as its operands are
// long, since a loop that doubles a list would otherwise fill the memory within its limit of steps.

// These are the names of those functions, which no model can spell.
const (
	callName = "(call)"
	sizeName = "(size)"
)

func nameOfOperator(op syntax.Token) string { return "(" + op.String() + ")" }

var operators = []syntax.Token{
	syntax.EQL, syntax.NEQ, syntax.LT, syntax.LE, syntax.GT, syntax.GE, syntax.IN, syntax.NOT_IN,
	syntax.PLUS, syntax.STAR, syntax.PERCENT,
}

// instrument changes a file in place, and returns the identifiers that it has.
func instrument(file *syntax.File) (names map[string]bool) {
	names = make(map[string]bool)
	syntax.Walk(file, func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.Ident:
			names[n.Name] = true
		case *syntax.CallExpr:
			if own, is := n.Fn.(*syntax.Ident); !is || !strings.HasPrefix(own.Name, "(") {
				*n = *callOf(callName, n.Lparen, append([]syntax.Expr{n.Fn}, n.Args...)...)
			}
		case *syntax.BinaryExpr:
			if slices.Contains(operators, n.Op) {
				// A node cannot change its type, but "1 and f(x, y)" is a binary expression with the value of the call.
				n.Y = callOf(nameOfOperator(n.Op), n.OpPos, n.X, n.Y)
				n.X = &syntax.Literal{Token: syntax.INT, TokenPos: n.OpPos, Value: int64(1)}
				n.Op = syntax.AND
			}
		case *syntax.AssignStmt:
			switch n.Op {
			case syntax.PLUS_EQ:
				n.RHS = callOf(sizeName, n.OpPos, n.RHS)
			case syntax.STAR_EQ:
				n.RHS = callOf(nameOfOperator(syntax.STAR), n.OpPos, n.LHS, n.RHS)
				n.Op = syntax.EQ
			}
		}
		return true
	})
	return names
}

func callOf(name string, at syntax.Position, arguments ...syntax.Expr) *syntax.CallExpr {
	return &syntax.CallExpr{Fn: &syntax.Ident{NamePos: at, Name: name}, Lparen: at, Args: arguments, Rparen: at}
}

// operator returns the function that stands for an operator.
func operator(op syntax.Token) builtin {
	return func(c *call, arguments starlark.Tuple, _ []starlark.Tuple) (starlark.Value, error) {
		x, y := arguments[0], arguments[1]
		size := sizeOf(x) + sizeOf(y)
		if op == syntax.STAR {
			size += max(repeatedSize(x, y), repeatedSize(y, x))
		}
		if err := c.spend(size); err != nil {
			return nil, err
		}
		if result, isOpen := c.onUnknown(op, x, y); isOpen {
			return result, nil
		}
		switch op {
		case syntax.EQL, syntax.NEQ, syntax.LT, syntax.LE, syntax.GT, syntax.GE:
			holds, err := starlark.Compare(op, x, y)
			return starlark.Bool(holds), err
		}
		return starlark.Binary(op, x, y)
	}
}

// callFunction calls its first argument with the others.
func callFunction(c *call, all starlark.Tuple, named []starlark.Tuple) (starlark.Value, error) {
	function, arguments := all[0], all[1:]
	var size float64
	for _, argument := range arguments {
		size += sizeOf(argument)
	}
	if method, is := function.(*starlark.Builtin); is && (method.Name() == "join" || method.Name() == "replace") {
		size *= 1 + sizeOf(method.Receiver())
	}
	if err := c.spend(size); err != nil {
		return nil, err
	}
	if result, isOpen := c.callOnUnknown(function, arguments); isOpen {
		return result, nil
	}
	return starlark.Call(c.thread, function, arguments, named)
}

// spendOnSize returns its argument.
func spendOnSize(c *call, arguments starlark.Tuple, _ []starlark.Tuple) (starlark.Value, error) {
	return arguments[0], c.spend(sizeOf(arguments[0]))
}

// sizeOf returns the number of elements or bytes of a value.
func sizeOf(v starlark.Value) float64 {
	if n, isInt := v.(starlark.Int); isInt {
		if _, isSmall := n.Int64(); !isSmall {
			return float64(n.BigInt().BitLen())
		}
	}
	return float64(max(starlark.Len(v), 0))
}

// repeatedSize returns the size of a sequence that is multiplied by a number.
func repeatedSize(sequence, times starlark.Value) float64 {
	n, _ := starlark.AsFloat(times)
	return float64(max(starlark.Len(sequence), 0)) * max(n, 0)
}

const (
	// maxSteps limits one call of a function, and is enough for a loop over the largest state.
	maxSteps = 500_000
	// elementsPerStep says how many elements can be copied in about the time of one step.
	elementsPerStep = 8
)

var errTooLong = fmt.Errorf("the model was stopped after %d steps, so it may loop or grow without end", maxSteps)

// spend counts the steps for some elements.
func (c *call) spend(elements float64) error {
	c.thread.Steps += uint64(min(elements/elementsPerStep, maxSteps))
	if c.thread.Steps >= maxSteps {
		return errTooLong
	}
	return nil
}
