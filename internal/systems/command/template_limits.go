package command

import (
	"fmt"
	"slices"
	"strings"
	"text/template"
	"text/template/parse"
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/payload"
)

// This file keeps a template from running forever. Package text/template can only be stopped by an error of its writer,
// which a loop without output never calls. So each template gets markers, which the writer counts and leaves out.

const (
	// The output of a template has at most maxTemplateBytes, besides valueCopies times the values of its operation. That
	// leaves room for values that are encoded, or appear several times.
	maxTemplateBytes = 1 << 16
	valueCopies      = 8
	// maxTextBytes limits the result of a function, because a loop can double a variable in each round.
	maxTextBytes = maxTemplateBytes + 2*payload.MaxSize

	// maxTemplateSteps is enough for a loop that writes the longest output byte by byte.
	maxTemplateSteps = 8 * maxTemplateBytes
	maxTemplateDepth = 200

	// A step with a long text can take milliseconds, so there is a timeout too. It begins only after untimedSteps, so
	// that a machine which stalls cannot fail an ordinary template.
	templateTimeout = 3 * time.Second
	untimedSteps    = 100
)

// The markers precede each step, and surround each named template.
const (
	stepMarker  = "\x00template step\x00"
	enterMarker = "\x00template begins\x00"
	leaveMarker = "\x00template ends\x00"
)

func markerNode(text string) parse.Node {
	return &parse.TextNode{NodeType: parse.NodeText, Text: []byte(text)}
}

// addMarkers adds the markers to a template, and to the templates that it defines.
func addMarkers(parsed *template.Template) {
	for _, t := range parsed.Templates() {
		markSteps(t.Root)
		t.Root.Nodes = slices.Insert(t.Root.Nodes, 0, markerNode(enterMarker))
		t.Root.Nodes = append(t.Root.Nodes, markerNode(leaveMarker))
	}
}

// markSteps makes each node of a list count as a step, and the list itself too, because it may be empty.
func markSteps(list *parse.ListNode) {
	if list == nil {
		return
	}
	step := markerNode(stepMarker)
	marked := []parse.Node{step}
	for _, node := range list.Nodes {
		var branch parse.BranchNode
		switch node := node.(type) {
		case *parse.IfNode:
			branch = node.BranchNode
		case *parse.RangeNode:
			branch = node.BranchNode
		case *parse.WithNode:
			branch = node.BranchNode
		}
		markSteps(branch.List)
		markSteps(branch.ElseList)
		marked = append(marked, step, node)
	}
	list.Nodes = marked
}

// An execution collects the output of a template, and returns an error as soon as the template exceeds a limit.
type execution struct {
	name     string
	maxBytes int

	output       strings.Builder
	steps, depth int
	timedSince   time.Time
}

func (e *execution) Write(text []byte) (int, error) {
	switch string(text) {
	case stepMarker:
		e.steps++
		if e.steps == untimedSteps {
			e.timedSince = time.Now()
		}
	case enterMarker:
		e.depth++
	case leaveMarker:
		e.depth--
	default:
		if e.output.Len()+len(text) > e.maxBytes {
			return 0, fmt.Errorf("the output exceeds %d bytes", e.maxBytes)
		}
		e.output.Write(text)
	}
	if err := e.checkEffort(); err != nil {
		return 0, template.ExecError{Name: e.name, Err: err} // A run reports this type as a mistake in the file.
	}
	return len(text), nil
}

func (e *execution) checkEffort() error {
	switch {
	case e.depth > maxTemplateDepth:
		return fmt.Errorf("the template %s does not end: its calls are nested more than %d deep", e.name, maxTemplateDepth)
	case e.steps > maxTemplateSteps:
		return fmt.Errorf("the template %s does not end within %d steps: shorten its loops", e.name, maxTemplateSteps)
	case e.steps > untimedSteps && time.Since(e.timedSince) > templateTimeout:
		return fmt.Errorf("the template %s does not end within %s: shorten its loops", e.name, templateTimeout)
	}
	return nil
}

// bounded returns the result of a function of templates, or an error if it is too long.
func bounded(text string) (string, error) {
	if len(text) > maxTextBytes {
		return "", fmt.Errorf("the result exceeds %d bytes", maxTextBytes)
	}
	return text, nil
}

func boundedPrinter(printer func(...any) string) func(...any) (string, error) {
	return func(args ...any) (string, error) { return bounded(printer(args...)) }
}
