package draft

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/capsize-raft/capsize/internal/base/gaps"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/protofiles"
)

// writeClient writes the requests of clients and the status. The API and the cluster may be nil.
func (w *writer) writeClient(a *api, c *cluster) {
	switch {
	case w.client.Keys != "":
		w.line("\n%s", strings.TrimSpace(w.client.Keys))
		if a != nil {
			other := &writer{}
			other.writeGRPC(a)
			w.section("Without a client program, these keys would call the gRPC methods directly:")
			for line := range strings.Lines(other.String()) {
				w.line("%s", strings.TrimSpace("# "+line))
			}
		}
	case a != nil:
		w.writeGRPC(a)
	default:
		w.writeHTTP(c)
	}
}

const aboutAnswers = "The first rule that matches an answer gives its meaning. Use not-leader or fail for a write " +
	"only if the answer proves that it will never take effect. checker conform proposes missing rules."

var statusURL = lazy.Compile(`https?://[^/\s]+(/[\w/-]*status[\w/-]*)`)

func (w *writer) writeHTTP(c *cluster) {
	w.section("No file describes the requests of clients, so these are the usual ones for HTTP. " + aboutAnswers)
	w.listRoutes()
	w.line("client:")
	w.line("  # headers: {Content-Type: application/json}")
	w.line("  get:")
	w.line("    method: GET")
	w.line("    path: %s", gap("the path of a read, such as /kv/{{path .Key}}"))
	w.line("    answers:")
	w.line("      - {status: 200, means: ok, value: %s}", gap("the JSON path of the value; or body for the whole answer"))
	w.line("      - {status: 404, means: not-found}")
	w.line("  put:")
	w.line("    method: %s", gap("PUT or POST"))
	w.line("    path: %s", gap("the path of a write"))
	w.line("    body: %s", gap(`{{.Value}}, or JSON such as {"key": {{json .Key}}, "value": {{json .Value}}}`))
	w.line("    answers:")
	w.line("      - {status: 200, means: ok}")
	w.line("      - {status: 201, means: ok}")
	w.line("      - {status: 204, means: ok}")
	w.comment("  ", "If your system is no key-value store, list its changes and reads instead: see docs/application.md. "+
		"For another protocol than HTTP, see docs/grpc.md or docs/client-programs.md.")
	path := "/status"
	if c != nil && statusURL.MatchString(c.nodes[0].Healthcheck) {
		path = statusURL.FindStringSubmatch(c.nodes[0].Healthcheck)[1]
	}
	w.section("If a node reports its role and term, faults can aim at the leader, and more rules can be tested:")
	w.line(`# status: {method: GET, path: %s, term: term, leader: '{{eq .Answer.role "leader"}}'}`, path)
}

// routeDefinition matches how common frameworks register a path, which is its group.
var routeDefinition = lazy.Compile(`(?i)(?:Handle(?:Func)?|route|Mapping|createContext|[._](?:get|put|post))\(\s*` +
	`["']((?:[A-Z]+ )?/[\w/{}<>:.*-]*)["']`)

// listRoutes lists the paths that the source seems to serve.
func (w *writer) listRoutes() {
	listed := 0
	for file, text := range w.repo.serverSources(w.repo.root) {
		var routes []string
		for _, found := range routeDefinition.FindAllStringSubmatch(text, maxListed-listed) {
			routes = appendNew(routes, found[1])
		}
		if len(routes) > 0 {
			w.comment("", "%s has the routes %s", w.relative(file), lists.And(routes))
		}
		listed += len(routes)
	}
}

func (w *writer) writeGRPC(a *api) {
	w.section("These files declare the gRPC methods below: see docs/grpc.md.")
	w.line("protos: %s", flowList(a.files()))
	w.section("The purposes of the methods and their fields are guessed from their names. " + aboutAnswers)
	w.line("client:")
	switch {
	case a.get != nil:
		w.writeStore(a.get, a.put)
	case len(a.changes) == 1 && len(a.reads) == 0:
		w.writeStore(a.changes[0], a.changes[0]) // One method takes all commands.
	default:
		w.writeApplication(a)
	}
	if a.status != nil {
		answer := fieldsOf(a.status.Output())
		w.section("%s", signature(a.status))
		w.line("status:")
		w.line("  method: %s", protofiles.MethodName(a.status))
		w.line("  leader: %s", scalar(leaderTemplate(answer)))
		if term := answer.find(termField); term != nil {
			w.line("  term: %s", term.path)
		}
	}
	if a.ready != nil {
		w.section("A node gets no other request until this one succeeds, so remove it if it needs the steps of form.")
		w.line("ready: {method: %s}", protofiles.MethodName(a.ready))
	}
	unused := lists.Filter(a.all, func(m method) bool { return !slices.Contains(a.used(), m) })
	if len(unused) > 0 {
		w.section("The draft does not call these methods, which may serve for form, members or further requests:")
	}
	for _, m := range unused[:min(len(unused), maxListed)] {
		w.comment("", "%s", signature(m))
	}
	if len(unused) > maxListed {
		w.comment("", "There are %d more.", len(unused)-maxListed)
	}
}

// writeCall writes a request with its rules.
func (w *writer) writeCall(indent, name string, m method, body string, rules []string) {
	w.comment(indent, "In %s, %s", m.ParentFile().Path(), signature(m))
	w.line("%s%s:", indent, scalar(name))
	w.line("%s  method: %s", indent, protofiles.MethodName(m))
	w.line("%s  body: %s", indent, scalar(body))
	if len(rules) > 0 {
		w.line("%s  answers:", indent)
	}
	for _, rule := range rules {
		w.line("%s    - {%s}", indent, rule)
	}
}

// writeStore writes the read and the write of a key.
func (w *writer) writeStore(get, put method) {
	w.writeCall("  ", "get", get, storeBody(get, false), rulesOfGet(fieldsOf(get.Output())))
	rules := append(rulesOfChange(put), "code: OK, means: ok")
	w.writeCall("  ", "put", put, storeBody(put, true), rules)
}

func storeBody(m method, isWrite bool) string {
	request := fieldsOf(m.Input())
	key := request.find(keyField)
	value := request.find(valueField)
	if key == nil || isWrite && value == nil {
		return gaps.Mark("the request as JSON, with {{.Key}} and in a write {{.Value}}")
	}
	return request.body(func(f field) string {
		switch {
		case f == *key:
			return f.encode(".Key")
		case isWrite && f == *value:
			return f.encode(".Value")
		default:
			return f.usualValue()
		}
	})
}

// rule returns a rule for an answer with the code OK.
func rule(condition, means string) string {
	return fmt.Sprintf("code: OK, if: %s, means: %s", scalar("{{"+condition+"}}"), means)
}

// isKeyMissing is the condition for a field with an error. "Leader not found" must not count as a missing key.
const isKeyMissing = `and (match "(?i)not.?found|no.?(such.?)?key|not.?exist" .Answer.%[1]s) ` +
	`(not (match "(?i)leader" .Answer.%[1]s))`

var successValue = lazy.Compile(`(?i)(^|_)(ok|success|none|no_?error)$`)

// rulesOfGet returns the rules for the answer to a read. A read has no effect, so it is safe to send it to another
// node after any refusal.
func rulesOfGet(answer fields) (rules []string) {
	rules = refusalRules(answer, false)
	outer := answer.outer()
	found := outer.find(foundField, protoreflect.BoolKind)
	reason := reasonIn(outer)
	if reason != nil {
		rules = append(rules, rule(fmt.Sprintf(isKeyMissing, reason.path), "not-found"))
	}
	failures := failureRules(answer, notLeader(outer))
	if success := outer.find(successField, protoreflect.BoolKind); success != nil && found == nil && reason == nil {
		failures[len(failures)-1] = rule("not .Answer."+success.path,
			gap("not-found if only a missing key gives this answer; otherwise not-leader"))
	}
	rules = append(rules, failures...)
	value := answer.find(valueField)
	switch {
	case found != nil:
		rules = append(rules, rule("not .Answer."+found.path, "not-found"))
	case value != nil && value.HasPresence() && !strings.Contains(value.path, "."):
		rules = append(rules, rule(fmt.Sprintf("not (index .Answer %q)", value.path), "not-found"))
	case value != nil:
		name, _, _ := strings.Cut(value.path, ".")
		rules = append(rules, rule("not .Answer."+name, "not-found"))
	}
	selector := gap("the field with the value")
	if value != nil {
		selector = value.path
	}
	if value != nil && value.Kind() == protoreflect.BytesKind {
		selector += " | base64"
	}
	return append(rules, "code: OK, means: ok, value: "+selector, "code: NOT_FOUND, means: not-found")
}

// rulesOfChange returns the rules for the failures of a request that may have an effect. Only an answer which says that
// the node does not lead counts as a refusal.
func rulesOfChange(m method) (rules []string) {
	answer := fieldsOf(m.Output())
	rules = refusalRules(answer, true)
	if reason := reasonIn(answer.outer()); reason != nil {
		rules = append(rules, rule(`match "(?i)(not|wrong).?(the.|a.)?leader" .Answer.`+reason.path, notLeader(answer)))
	}
	return append(rules, failureRules(answer, "unknown")...)
}

// refusalRules returns the rule for a flag, a text or a message with which a node sends its client elsewhere. Some
// servers also redirect a write that they have appended, so only the user can say what that means.
func refusalRules(answer fields, isWrite bool) []string {
	for _, f := range answer {
		name, _, _ := strings.Cut(f.path, ".")
		isRedirect := redirectField.MatchString(name)
		isFlag := name == f.path && f.Kind() == protoreflect.BoolKind
		canBeEmpty := isFlag || name != f.path || f.Kind() == protoreflect.StringKind
		if !canBeEmpty || !isRedirect && !notLeaderField.MatchString(name) {
			continue
		}
		means := notLeader(answer)
		if isWrite && isRedirect {
			means = gap("not-leader if a redirected write never takes effect; otherwise unknown")
		}
		if isFlag {
			return []string{rule(".Answer."+name, means)}
		}
		return []string{rule("not (not .Answer."+name+")", means)}
	}
	return nil
}

// reasonIn returns the field that says why a request has failed, or nil.
func reasonIn(answer fields) *field {
	return cmp.Or(answer.find(errorField, protoreflect.StringKind), answer.find(codeField, protoreflect.EnumKind))
}

// notLeader returns the end of a rule for a follower's refusal.
func notLeader(answer fields) string {
	if leader := answer.find(leaderField, protoreflect.StringKind); leader != nil {
		return "not-leader, leader: " + leader.path
	}
	return "not-leader"
}

// failureRules returns the rules for fields that report a failure although the code is OK. The rule for a field such as
// "success" comes last.
func failureRules(answer fields, means string) (rules []string) {
	answer = answer.outer()
	if f := answer.find(errorField, protoreflect.StringKind); f != nil {
		rules = append(rules, rule(`not (eq .Answer.`+f.path+` "" "OK")`, means))
	}
	if f := answer.find(codeField, protoreflect.EnumKind); f != nil {
		success := cmp.Or(lists.Filter(f.enumValues(), successValue.MatchString)...)
		success = cmp.Or(success, gaps.Mark("the value that means success"))
		rules = append(rules, rule(fmt.Sprintf("ne .Answer.%s %q", f.path, success), means))
	}
	if f := answer.find(successField, protoreflect.BoolKind); f != nil {
		rules = append(rules, rule("not .Answer."+f.path, means))
	}
	return rules
}

// writeApplication writes the changes and the reads of a system that is no key-value store.
func (w *writer) writeApplication(a *api) {
	keepers := a.keepers()
	var names []string
	write := func(m method, isChange bool) {
		name := string(m.Name())
		if slices.Contains(names, name) {
			name = string(m.Parent().Name()) + "." + name
		}
		names = append(names, name)
		w.writeCall("    ", name, m, applicationBody(m, isChange, keepers), rulesOfChange(m))
		kept := lists.Filter(fieldsOf(m.Output()).outer(), func(f field) bool { return keepers[f.path] == m })
		if len(kept) > 0 {
			w.line("      keep: {%s}", lists.Join(kept, ", ", func(f field) string { return f.path + ": " + f.path }))
		}
	}
	w.comment("  ", "A failover must change no answer of the reads, and lose no change: see docs/application.md.")
	w.line("  changes:")
	for _, m := range a.changes {
		write(m, true)
	}
	if len(a.reads) > 0 {
		w.line("  reads:")
	}
	for _, m := range a.reads {
		write(m, false)
	}
}

// keepers finds the identifiers that one change creates and another request needs. It returns that change by the name
// of the field.
func (a *api) keepers() map[string]method {
	keepers := make(map[string]method)
	for _, m := range a.changes {
		for _, f := range fieldsOf(m.Output()).outer() {
			takes := func(other method) bool { return other.Input().Fields().ByName(f.Name()) != nil }
			isIdentifier := f.isScalar() && (f.is(idField) || f.path == "offset")
			if isIdentifier && keepers[f.path] == nil && !takes(m) && slices.ContainsFunc(a.used(), takes) {
				keepers[f.path] = m
			}
		}
	}
	return keepers
}

// applicationBody gives the key to the fields that identify something, and in a change a new value to the others.
func applicationBody(m method, isChange bool, keepers map[string]method) string {
	request := fieldsOf(m.Input())
	hasIdentifier := request.find(idField) != nil
	return request.body(func(f field) string {
		isText := f.Kind() == protoreflect.StringKind || f.Kind() == protoreflect.BytesKind
		switch {
		case keepers[f.path] != nil:
			return fmt.Sprintf("{{json (.Kept %q)}}", f.path)
		case f.usualValue() != "" || f.Kind() == protoreflect.BoolKind || f.Kind() == protoreflect.EnumKind:
			return f.usualValue()
		case f.is(idField) || !hasIdentifier && f == request[0] && isText && !f.is(valueField):
			return f.encode(".Key")
		case !isChange:
			return ""
		case isText:
			return f.encode(".Value")
		case f.is(expiryField):
			return "3600"
		default:
			return "1"
		}
	})
}
