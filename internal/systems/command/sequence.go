package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
)

// SequenceStep is a call in a sequence. The next step runs only if this step succeeds.
type SequenceStep struct {
	Call `yaml:",inline"`
	// Keep saves parts of the answer for later templates. With `{token: auth.id}`, `.Kept "token"` gives the answer's
	// `auth.id`. Append `| secret` to hide a value in all results.
	Keep map[string]string `yaml:"keep,omitempty"`
	// ReadOnly is true if the step changes nothing that clients can see. If a sequence fails after a step that is not
	// read-only, its result is indeterminate. The default is true for a GET that does not send .Value.
	ReadOnly *bool `yaml:"read-only,omitempty"`

	keep []keptSelector // sorted by name
}

// keptSelector is an entry of [SequenceStep].Keep.
type keptSelector struct {
	selector
	name, where string
	secret      bool
}

// maxSteps bounds the steps before a request, which all share its timeout.
const maxSteps = 10

// compileBefore validates the steps before the call at the key where. sample is as for [Spec.compileCall].
func (s *Spec) compileBefore(where string, steps []*SequenceStep, sample func(*nodeView) any) error {
	if len(steps) > maxSteps {
		return fmt.Errorf("%s.before: %d steps: want at most %d", where, len(steps), maxSteps)
	}
	for i, step := range steps {
		at := fmt.Sprintf("%s.before[%d]", where, i)
		switch {
		case step == nil || step.Program:
			return fmt.Errorf("%s: want a request or a command", at)
		case len(step.Before) > 0:
			return fmt.Errorf("%s.before: want all steps in one list, in their order", at)
		}
		if err := step.compile(s, at, "", sample); err != nil {
			return err
		}
	}
	return nil
}

func (step *SequenceStep) compile(spec *Spec, where, f string, sample func(*nodeView) any) (err error) {
	// A refusal may select the value that it has found, although no other answer to a step has a result.
	written := step.Answers
	step.Answers = slices.Clone(written)
	for i, rule := range written {
		if rule.Means == meansRefused {
			step.Answers[i].Value = ""
		}
	}
	if err := spec.compileCall(where, f, &step.Call, sample); err != nil {
		return err
	}
	for i := range step.Answers {
		rule := &step.Answers[i]
		rule.Value = written[i].Value
		rule.value, err = parseSelector(fmt.Sprintf("%s.answers[%d].value", where, i), rule.Value)
		if err != nil {
			return err
		}
	}
	return step.compileKeep(where)
}

func (step *SequenceStep) compileKeep(where string) (err error) {
	step.keep = nil
	for _, name := range slices.Sorted(maps.Keys(step.Keep)) {
		k := keptSelector{name: name, where: where + ".keep." + name}
		text := step.Keep[name]
		if path, last, _ := cutEncoding(text); last == "secret" {
			text = path
			k.secret = true
			secrets.ExpectKept()
		}
		path, coding, coded := cutEncoding(text)
		isUnknownCoding := coded && coding != "base64"
		switch {
		case !plainName.MatchString(name):
			return fmt.Errorf("%s: want a name of letters, digits, dot and dash", k.where)
		case path == "" || isUnknownCoding || strings.HasPrefix(path, "{{.Answer"):
			return fmt.Errorf("%s: %q: want a path such as auth.token, body, $1 for a group of match, or $NAME for a header, "+
				"and then optionally | base64 and | secret, in that order", k.where, step.Keep[name])
		}
		if k.selector, err = parseSelector(k.where, text); err != nil {
			return err
		}
		hasGroup := func(a Answer) bool { return a.match != nil && a.match.NumSubexp() >= k.group }
		if k.group > 0 && !slices.ContainsFunc(step.Answers, hasGroup) {
			return fmt.Errorf("%s: %s: want a rule under answers whose match has that group", k.where, path)
		}
		step.keep = append(step.keep, k)
	}
	return nil
}

// addNamesTo returns the names of the values that are visible after the step.
func (step *SequenceStep) addNamesTo(names []string) []string {
	return slices.AppendSeq(slices.Clip(names), maps.Keys(step.Keep))
}

func (step *SequenceStep) isReadOnly() bool {
	if step.ReadOnly != nil {
		return *step.ReadOnly
	}
	sent := slices.AppendSeq([]string{step.Path, step.Body}, maps.Values(step.Headers))
	sendsValue := func(text string) bool { return strings.Contains(text, ".Value") } // some systems write by GET
	return step.Method == http.MethodGet && !slices.ContainsFunc(sent, sendsValue)
}

// requests returns the requests of the clients' operations, by their keys in the file.
func (c *Requests) requests() map[string]*Request {
	all := map[string]*Request{
		"client.get": c.Get, "client.get-stale": c.GetStale, "client.put": c.Put, "client.cas": c.CAS,
		"client.delete": c.Delete,
	}
	if c.Watch != nil {
		all["client.watch"] = &c.Watch.Request
	}
	for workload, requests := range c.Operations {
		for f, r := range requests {
			all["client.operations."+workload+"."+f] = r
		}
	}
	maps.DeleteFunc(all, func(_ string, r *Request) bool { return r == nil })
	return all
}

// compileSequences validates the steps before the requests of clients and before stop. [Spec.compileCall] does that
// for all other ones.
func (s *Spec) compileSequences() error {
	requests := s.Client.requests()
	for _, where := range slices.Sorted(maps.Keys(requests)) {
		sample := sampleOperation
		switch requests[where].returns {
		case numbers, lists:
			sample = func(*nodeView) any { return sampleTransaction() }
		case changes:
			sample = func(*nodeView) any { return watchOf("k/", 1) }
		}
		if err := s.compileBefore(where, requests[where].Before, sample); err != nil {
			return err
		}
	}
	switch {
	case s.Status != nil && s.Status.Program && len(s.Status.Before) > 0:
		return errors.New("status.before: " + noStepsBeforeProgram)
	case s.State != nil && s.State.Program && len(s.State.Before) > 0:
		return errors.New("state.before: " + noStepsBeforeProgram)
	case s.Stop != nil:
		return s.compileBefore("stop", s.Stop.Before, nil)
	}
	return nil
}

const noStepsBeforeProgram = "the client program performs a whole operation, so it needs no steps before it"

// sequences returns all calls and requests that are not steps before another one, by their keys in the file.
func (s *Spec) sequences() map[string]*Call {
	all := make(map[string]*Call)
	maps.Copy(all, s.calls)
	for where, r := range s.Client.requests() {
		all[where] = &Call{Request: *r}
	}
	for name, action := range s.Maintenance {
		all["maintenance."+name] = &action.Call
	}
	if s.Stop != nil {
		all["stop"] = &Call{Before: s.Stop.Before, Command: s.Stop.Command, command: s.Stop.command}
	}
	maps.DeleteFunc(all, func(where string, _ *Call) bool { return strings.Contains(where, ".before[") })
	return all
}

// warningsOfSequences describes the rules whose meaning is lost, because an earlier step may have had an effect.
func (s *Spec) warningsOfSequences() (warnings []string) {
	requests := s.Client.requests()
	for _, where := range slices.Sorted(maps.Keys(requests)) {
		r := requests[where]
		acts := slices.IndexFunc(r.Before, func(step *SequenceStep) bool { return !step.isReadOnly() })
		refuses := slices.ContainsFunc(r.Answers, func(a Answer) bool { return a.Means == meansRefused })
		if acts >= 0 && refuses && r.Before[acts].ReadOnly == nil {
			warnings = append(warnings, fmt.Sprintf("%s.before[%d]: a refusal after this step is indeterminate, because the "+
				"step may have an effect: add read-only: true if it has none, or else read-only: false", where, acts))
		}
	}
	return warnings
}

// afterSteps makes the steps in order, and then calls last with an invocation whose templates have the kept values. It
// stops at the first error, which is indeterminate if a step before it may have had an effect.
func (s *System) afterSteps(
	ctx context.Context, c clusters.Cluster, steps []*SequenceStep, in invocation, last func(invocation) error,
) error {
	in = s.begin(c, in)
	acted := false
	for i, step := range steps {
		if _, err := s.sendAndKeep(ctx, c, step, in.forStep(step)); err != nil {
			return s.outcome(fmt.Errorf("before[%d]: %w", i, err), acted)
		}
		acted = acted || !step.isReadOnly()
	}
	return s.outcome(last(in), acted)
}

// begin gives the templates of an invocation the values that are kept for its node, and room for further ones.
func (s *System) begin(c clusters.Cluster, in invocation) invocation {
	values := &kept{values: s.kept.of(in.node)}
	maps.Copy(values.values, in.values)
	if in.view == nil {
		in.view = s.viewOf(c, in.node)
	}
	in.view = withKept(in.view, values)
	in.about.kept = values
	return in
}

// forStep returns the invocation of a step before this one.
func (in invocation) forStep(step *SequenceStep) invocation {
	in.body = nil
	if step.Port != "" {
		in.port = step.Port
	}
	return in
}

// outcome returns the error of a sequence. acted is true if one of its steps has succeeded and may have had an effect.
func (s *System) outcome(err error, acted bool) error {
	if !acted || histories.Outcome(err) != histories.Fail {
		return err
	}
	s.noteFailure(err)
	text := err.Error() + afterEffect // only the text, since the error itself would prove that nothing has happened
	if errors.Is(err, histories.ErrNotSent) {
		return errors.New(text)
	}
	return answers.Error{Text: text}
}

const afterEffect = " (indeterminate, because an earlier step may have had an effect)"

// sendAndKeep makes a step without those before it. It returns the values that it keeps, which it also adds to the
// invocation.
func (s *System) sendAndKeep(
	ctx context.Context, c clusters.Cluster, step *SequenceStep, in invocation,
) (map[string]string, error) {
	var hideErr error
	in.received = func(answer httpAnswer) { hideErr = s.hideSecrets(step, answer) }
	answer, err := s.send(ctx, c, &step.Call, in)
	if hideErr != nil {
		s.failure.note(hideErr)
		return nil, hideErr
	}
	if err != nil {
		return nil, err
	}
	values, err := step.valuesIn(answer)
	maps.Copy(in.about.values, values)
	return values, err
}

// valuesIn returns the values that a step keeps of its answer.
func (step *SequenceStep) valuesIn(answer httpAnswer) (map[string]string, error) {
	rule := step.ruleFor(&answer)
	values := make(map[string]string)
	for _, k := range step.keep {
		value, err := k.valueIn(answer)
		if err != nil && (rule == nil || rule.Means != meansNotFound) {
			return nil, fmt.Errorf("%s: %w; %s", k.where, err, step.describe(answer))
		}
		values[k.name] = value
	}
	return values, nil
}

// hideSecrets hides the secrets in an answer, whatever it means, before an error can quote it.
func (s *System) hideSecrets(step *SequenceStep, answer httpAnswer) error {
	for _, k := range step.keep {
		if !k.secret {
			continue
		}
		step.ruleFor(&answer)
		value, _ := k.valueIn(answer) // a value that is missing is reported if the step succeeds
		if err := s.kept.hide(value); err != nil {
			return fmt.Errorf("%s: %w", k.where, err)
		}
	}
	return nil
}

// ruleFor returns the rule that matches an answer, or nil, and stores the groups of its regular expression.
func (r *Request) ruleFor(answer *httpAnswer) *Answer {
	for i := range r.Answers {
		if r.Answers[i].matches(answer.status, answer) {
			return &r.Answers[i]
		}
	}
	answer.groups = nil
	return nil
}

// showToWatcher completes the description of an answer, and passes it to the watcher of a context if there is one.
func (r *Request) showToWatcher(ctx context.Context, received answers.Received, answer httpAnswer) {
	watcher := attached.To(ctx).OnAnswer
	if watcher == nil || answer.status == 0 {
		return
	}
	received.Request = r.where
	received.Status = answer.status
	received.Body = answer.data
	if rule := r.ruleFor(&answer); rule != nil {
		received.Means = rule.Means
	} else {
		received.IsStated = false
	}
	watcher(received)
}

// describe returns what an answer has instead of a value. It quotes none that may have a secret in another place.
func (step *SequenceStep) describe(answer httpAnswer) string {
	if !slices.ContainsFunc(step.keep, func(k keptSelector) bool { return k.secret }) {
		return "the answer is " + excerpt(answer.data)
	}
	fields := slices.Compact(slices.Sorted(slices.Values(fieldsOf(decode(answer.data)))))
	if len(fields) == 0 {
		return "the answer is not shown, because it may have a secret"
	}
	return "among the fields of the answer " + excerpt([]byte(mistakes.ThereAre(fields)))
}

// valueIn returns the selected part of an answer as text. An array or an object is JSON.
func (k keptSelector) valueIn(answer httpAnswer) (string, error) {
	found, err := k.locate(answer)
	if err != nil {
		return "", err
	}
	switch found.(type) {
	case nil:
		return "", errAbsent
	case []any, map[string]any:
		data, _ := json.Marshal(found) // it was decoded from JSON
		found = string(data)
	}
	value, err := k.text(found)
	if err != nil {
		return "", err
	}
	switch {
	case strings.Contains(value, "\x00"): // it could divide an argument
		return "", errors.New("the value has a zero byte")
	case secrets.Expand(value) != value: // a template would replace it
		return "", errors.New("the value has a reference to a secret")
	}
	return value, nil
}
