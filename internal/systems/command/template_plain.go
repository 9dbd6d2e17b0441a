package command

import (
	"fmt"
	"strings"
	"text/template/parse"
)

// A plainTemplate has only text and the fields of an operation, each with at most one encoding, as in {{json .Key}}.
// Most requests are like that. They are filled without package text/template, whose reflection would take a thirtieth
// of the processor time of a simulation.
type plainTemplate []plainPiece

// A plainPiece returns its part of the output. It returns false if the template must be executed instead, which then
// also reports any error.
type plainPiece func(*operation) (string, bool)

// plainFields has the fields that a [plainTemplate] can use.
var plainFields = map[string]func(*operation) any{
	"Key":      func(o *operation) any { return o.Key },
	"Value":    func(o *operation) any { return o.Value },
	"Expected": func(o *operation) any { return o.Expected },
	"Group":    func(o *operation) any { return o.Group },
	"Request":  func(o *operation) any { return o.Request },
}

// plainTemplateOf returns nil unless each node of a parsed template is plain. The tree may be nil.
func plainTemplateOf(tree *parse.Tree) (pieces plainTemplate) {
	if tree == nil {
		return nil
	}
	for _, node := range tree.Root.Nodes {
		var piece plainPiece
		switch node := node.(type) {
		case *parse.TextNode:
			text := string(node.Text)
			piece = func(*operation) (string, bool) { return text, true }
		case *parse.ActionNode:
			piece = plainActionOf(node.Pipe)
		}
		if piece == nil {
			return nil
		}
		pieces = append(pieces, piece)
	}
	return pieces
}

// plainActionOf returns nil unless a pipeline is a field, or a function of one field.
func plainActionOf(pipe *parse.PipeNode) plainPiece {
	if len(pipe.Decl) > 0 || len(pipe.Cmds) != 1 {
		return nil
	}
	words := pipe.Cmds[0].Args
	encode := func(value any) (string, error) { return fmt.Sprint(value), nil }
	if function, isCall := words[0].(*parse.IdentifierNode); isCall {
		encode, _ = functions[function.Ident].(func(any) (string, error))
		words = words[1:]
	}
	if encode == nil || len(words) != 1 {
		return nil
	}
	field, isField := words[0].(*parse.FieldNode)
	if !isField || len(field.Ident) != 1 || plainFields[field.Ident[0]] == nil {
		return nil
	}
	valueIn := plainFields[field.Ident[0]]
	return func(o *operation) (string, bool) {
		value := valueIn(o)
		text, err := encode(value)
		return text, value != nil && err == nil
	}
}

// fill returns false if the template must be executed instead.
func (t plainTemplate) fill(o operation, maxBytes int) (string, bool) {
	var output strings.Builder
	for _, piece := range t {
		text, isFilled := piece(&o)
		if !isFilled || output.Len()+len(text) > maxBytes {
			return "", false
		}
		output.WriteString(text)
	}
	return output.String(), t != nil
}
