package processes

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// Assertions checks the assertions that a system reports with an SDK of Antithesis. An assertion of the types Always,
// AlwaysOrUnreachable and Unreachable must hold in every run. One that a run did not reach is listed, but no violation:
// another run may reach it.
type Assertions struct{}

// Name is "assertions".
func (*Assertions) Name() string { return "assertions" }

// Assertion is an assertion in the source of a system, with its evaluations on all nodes.
type Assertion struct {
	// Type is "Always", "AlwaysOrUnreachable", "Sometimes", "Reachable" or "Unreachable".
	Type    string
	Message string
	// Place is the position in the source, such as "server/raft.go:81".
	Place string
	// MustHit is true if some run must reach the assertion.
	MustHit bool
	// Reached is true if the assertion was evaluated. For Sometimes, its condition must also have been true.
	Reached  bool
	Failures []AssertionFailure
}

// AssertionFailure is the first violation of an assertion on a node. If that reports an error which a fault may
// excuse, the first violation without such an error is another one.
type AssertionFailure struct {
	Node string
	// Details is JSON, or empty.
	Details string
}

const (
	// maxAssertionLine is the number of bytes above which a line is not read.
	maxAssertionLine = 16 << 20
	maxAssertionRows = 100
	// maxAssertionDetails is the number of bytes that are kept of details without an error.
	maxAssertionDetails = 1000
)

// Check reads the output of the SDK on each node. The SDK writes no timestamps, so violations have none.
func (*Assertions) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	all, unreadable, err := ReadAssertions(ctx, run.Assertions)
	if err != nil {
		return checkers.Result{Verdict: checkers.Unknown, Summary: fmt.Sprintf("the assertions could not be read: %v", err)}
	}
	var violated, missed []*Assertion
	for i := range all {
		switch a := &all[i]; {
		case len(a.Failures) > 0:
			violated = append(violated, a)
		case a.MustHit && !a.Reached:
			missed = append(missed, a)
		}
	}
	result := checkers.Result{
		Verdict: checkers.Valid, Summary: fmt.Sprintf("none of %s was violated", words.Plural(len(all), "assertion")),
	}
	switch {
	case len(all) == 0:
		result = checkers.Skipped(checkers.NeedAssertions, "the system reported no assertion", nil)
	case len(violated) > 0:
		findings := assertionFindings(run, violated)
		result.Verdict = checkers.Invalid
		result.Summary = findings[0].Text + checkers.AndMore(len(violated)-1, "assertion")
		result.Title = findings[0].Title
		result = result.WithFindings(findings...)
	case len(missed) > 0:
		result.Summary += fmt.Sprintf("; %d not reached", len(missed))
	}
	if unreadable > 0 && result.Verdict == checkers.Valid {
		result.Incomplete = true
		result.Summary += ", but " + words.Plural(unreadable, "unreadable line") + " may have had a violation"
	}
	if table := assertionTable(violated, missed, unreadable); table != nil {
		result.Evidence = table
	}
	return result
}

// errorDetail matches the details of an assertion with which a program reports an error that it got.
var errorDetail = lazy.Compile(`"(err|error)"\s*:`)

// assertionFindings returns a finding for each assertion and node. One that reports an error has the excuses of a
// crash, because a fault may have injected the error.
func assertionFindings(run *checkers.Run, violated []*Assertion) (findings []checkers.Finding) {
	for _, a := range violated {
		for _, failure := range a.Failures {
			f := checkers.Finding{
				Class: checkers.ClassSafety, Nodes: []string{failure.Node}, To: run.End(), Text: a.violation(failure.Node),
				Title: "Violated assertion on " + failure.Node, Signature: strconv.Quote(a.Message),
			}
			if errorDetail.MatchString(failure.Details) {
				f.Class = checkers.ClassCrash
				f.Stop = &checkers.Stop{Output: a.outputOf(failure.Details), Untimed: true}
			}
			findings = append(findings, f)
		}
	}
	return findings
}

func (a *Assertion) violation(node string) string {
	text := fmt.Sprintf("%s violated the assertion %q (%s", node, a.Message, a.Type)
	if a.Place != "" {
		text += ", " + a.Place
	}
	return text + ")"
}

// assertionTable lists the violated assertions, then those that were not reached. It returns nil if there is nothing to
// list.
func assertionTable(violated, missed []*Assertion, skipped int) *checkers.Table {
	t := &checkers.Table{
		Title: "Assertions of the system", Columns: []string{"result", "assertion", "type", "source", "node", "details"},
	}
	for _, a := range violated {
		for _, f := range a.Failures {
			t.Rows = append(t.Rows, []string{"violated", a.Message, a.Type, a.Place, f.Node, f.Details})
		}
	}
	for _, a := range missed {
		t.Rows = append(t.Rows, []string{"not reached", a.Message, a.Type, a.Place, "", ""})
	}
	var notes []string
	if more := len(t.Rows) - maxAssertionRows; more > 0 {
		t.Rows = t.Rows[:maxAssertionRows]
		notes = append(notes, words.Plural(more, "further row")+" omitted: see assertions.jsonl of the nodes.")
	}
	if skipped > 0 {
		notes = append(notes, words.Plural(skipped, "unreadable line")+" skipped.")
	}
	if t.Text = strings.Join(notes, " "); t.Text == "" && len(t.Rows) == 0 {
		return nil
	}
	return t
}

// ReadAssertions reads the output of the SDK, by node, and returns the assertions by message, and the number of
// unreadable lines. The last line of a file is not one of these: the process may have been killed while it wrote.
func ReadAssertions(ctx context.Context, files map[string][]string) ([]Assertion, int, error) {
	found := make(map[assertionKey]*Assertion)
	skipped := 0
	for _, node := range slices.Sorted(maps.Keys(files)) {
		for _, file := range files[node] {
			n, err := readAssertions(ctx, found, node, file)
			if err != nil {
				return nil, 0, err
			}
			skipped += n
		}
	}
	all := make([]Assertion, 0, len(found))
	for _, a := range found {
		all = append(all, *a)
	}
	slices.SortFunc(all, func(a, b Assertion) int {
		return cmp.Or(cmp.Compare(a.Message, b.Message), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Place, b.Place))
	})
	return all, skipped, nil
}

func readAssertions(
	ctx context.Context, found map[assertionKey]*Assertion, node, path string,
) (skipped int, err error) {
	file, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer func() { _ = file.Close() }() // The file is only read.
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, maxAssertionLine)
	unreadable := false // This is true if the line before could not be read.
	for number := 1; lines.Scan(); number++ {
		if number%4096 == 0 && ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		if unreadable {
			skipped++
		}
		var e *evaluation
		if e, err = decodeAssertion(lines.Bytes()); e != nil {
			e.addTo(found, node)
		}
		unreadable = err != nil
	}
	if err := lines.Err(); errors.Is(err, bufio.ErrTooLong) {
		return 0, fmt.Errorf("%s has a line of more than %d MiB", path, maxAssertionLine>>20)
	} else if err != nil {
		return 0, err
	}
	return skipped, nil
}

// evaluation is the value of antithesis_assert: https://antithesis.com/docs/reference/sdk/fallback/assert.md. With Hit
// false it declares an assertion when the process starts. The SDK for Go writes the first evaluation with each value of
// Condition.
type evaluation struct {
	ID      string `json:"id"`
	Message string `json:"message"`
	// Type is "always", "sometimes" or "reachability".
	Type      string `json:"assert_type"`
	Hit       bool   `json:"hit"`
	MustHit   bool   `json:"must_hit"`
	Condition bool   `json:"condition"`
	Location  struct {
		Function string `json:"function"`
		File     string `json:"file"`
		Line     int    `json:"begin_line"`
	} `json:"location"`
	Details json.RawMessage `json:"details"`
}

// assertionKey identifies an assertion. Places in the source may share the ID, which is the message in most SDKs.
type assertionKey struct{ id, kind string }

// builtWithoutCgo is an assertion of the SDK for Go (internal/emit.go), which is false in every program built with
// CGO_ENABLED=0.
const builtWithoutCgo = "Go application under test compiled with CGO enabled"

// decodeAssertion returns nil for a line with anything else, such as an event.
func decodeAssertion(line []byte) (*evaluation, error) {
	if !bytes.Contains(line, []byte(`"antithesis_assert"`)) {
		return nil, nil
	}
	var message struct {
		Assert *evaluation `json:"antithesis_assert"`
	}
	if err := json.Unmarshal(line, &message); err != nil {
		return nil, err
	}
	e := message.Assert
	if e == nil || e.kind() == "" || e.Message == builtWithoutCgo {
		return nil, nil
	}
	return e, nil
}

// kind returns the name of the SDK's function, or "" for an unknown type.
func (e *evaluation) kind() string {
	switch {
	case e.Type == "always" && e.MustHit:
		return "Always"
	case e.Type == "always":
		return "AlwaysOrUnreachable"
	case e.Type == "sometimes":
		return "Sometimes"
	case e.Type == "reachability" && e.MustHit:
		return "Reachable"
	case e.Type == "reachability":
		return "Unreachable"
	default:
		return ""
	}
}

func (e *evaluation) violates() bool {
	switch e.Type {
	case "always":
		return e.Hit && !e.Condition
	case "reachability":
		return e.Hit && !e.MustHit
	}
	return false
}

// reaches reports whether the evaluation counts as reaching its assertion. One of the type "sometimes" must also hold.
func (e *evaluation) reaches() bool {
	if e.Type == "sometimes" {
		return e.Hit && e.Condition
	}
	return e.Hit
}

// addTo adds an evaluation on a node. Those of a node must be added together.
func (e *evaluation) addTo(found map[assertionKey]*Assertion, node string) {
	key := assertionKey{cmp.Or(e.ID, e.Message), e.kind()}
	a := found[key]
	if a == nil {
		a = &Assertion{Type: key.kind, Message: cmp.Or(e.Message, e.ID), Place: e.place(), MustHit: e.MustHit}
		found[key] = a
	}
	a.Reached = a.Reached || e.reaches()
	if !e.violates() {
		return
	}
	if len(a.Failures) == 0 {
		a.Place = e.place() // Several places may have the same message, and this is the one that failed.
	} else if last := a.Failures[len(a.Failures)-1]; last.Node == node {
		if !a.reportsInjectedError(last.Details) || a.reportsInjectedError(e.details()) {
			return
		}
	}
	a.Failures = append(a.Failures, AssertionFailure{Node: node, Details: e.details()})
}

// outputOf returns the text by which the table of excuses judges a violation that reports an error.
func (a *Assertion) outputOf(details string) []string { return []string{a.Message + " " + details} }

func (a *Assertion) reportsInjectedError(details string) bool {
	return errorDetail.MatchString(details) && crashes.Read(a.outputOf(details), "").Is(crashes.InjectedError)
}

func (e *evaluation) place() string {
	if e.Location.File == "" {
		return e.Location.Function
	}
	return fmt.Sprintf("%s:%d", path.Clean(e.Location.File), e.Location.Line)
}

func (e *evaluation) details() string {
	text := string(e.Details)
	if text == "null" || text == "{}" {
		return ""
	}
	isShortened := len(text) > maxAssertionDetails && !errorDetail.MatchString(text) // An error is judged as a whole.
	if isShortened {
		text = strings.ToValidUTF8(text[:maxAssertionDetails], "") + "…"
	}
	return text
}
