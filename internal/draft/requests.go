package draft

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/capsize-raft/capsize/internal/base/gaps"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/protofiles"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// writeClient writes the requests of clients and the status. The API may be nil.
func (w *writer) writeClient(a *api) {
	switch {
	case w.client.Keys != "":
		w.line("\n%s", strings.TrimSpace(w.client.Keys))
	case a.isStore():
		if w.repo.servesTests(filepath.Join(filepath.Dir(w.path), a.files[0])) || w.repo.speaksOnlyHTTP() {
			w.confirm("protos", "the nodes serve the methods of %s; it may be unused or belong to an example", a.files[0])
		}
		w.writeGRPC(a)
	case a != nil:
		w.listMethods(a.all, "No gRPC service reads and writes keys, so only you know the requests for these methods:")
		w.listRoutes()
		w.line("protos: %s", flowList(a.files))
		w.line("client: %s", gap("get and put; or changes and reads as in docs/application.md"))
	default:
		w.writeHTTP()
	}
}

func (w *writer) listMethods(methods []method, introduction string) {
	if len(methods) > 0 {
		w.section("%s", introduction)
	}
	for _, m := range methods[:min(len(methods), maxListed)] {
		w.comment("", "%s", signature(m))
	}
	if len(methods) > maxListed {
		w.comment("", "There are %d more.", len(methods)-maxListed)
	}
}

const aboutAnswers = "The first rule that matches an answer gives its meaning. Use not-leader or fail for a write " +
	"only if the answer proves that it will never take effect. checker conform proposes missing rules."

func (w *writer) writeHTTP() {
	w.section("No file describes the requests of clients. The comments show the usual ones for HTTP. " + aboutAnswers)
	w.listRoutes()
	w.line("client:")
	w.line("  # headers: {Content-Type: application/json}")
	w.line("  # get: {method: GET, path: '/kv/{{path .Key}}', answers: [{status: 200, means: ok, value: body}, " +
		"{status: 404, means: not-found}]}")
	w.line("  get: %s", gap("the request that reads a key; value is body or a path in JSON"))
	w.line("  # put: {method: PUT, path: '/kv/{{path .Key}}', body: '{{.Value}}', answers: [{status: 200, means: ok}]}")
	w.line("  put: %s", gap("the request that writes a key; a body in JSON can use {{json .Key}} and {{json .Value}}"))
	w.comment("  ", "If your system is no key-value store, list its changes and reads instead: see docs/application.md. "+
		"For another protocol than HTTP, see docs/grpc.md or docs/client-programs.md.")
	w.section("If a node reports its role and term, faults can aim at the leader, and more rules can be tested:")
	w.line(`# status: {method: GET, path: /status, term: term, leader: '{{eq .Answer.role "leader"}}'}`)
}

// routeDefinition matches how common frameworks register a path, which is its group.
var routeDefinition = lazy.Compile(`(?i)(?:Handle(?:Func)?|route|Mapping|createContext|[._](?:get|put|post))\(\s*` +
	`["']((?:[A-Z]+ )?/[\w/{}<>:.*-]*)["']`)

// speaksOnlyHTTP reports whether the source has routes, but never mentions gRPC.
func (r *repository) speaksOnlyHTTP() (hasRoutes bool) {
	for _, text := range r.serverSources(r.root) {
		if strings.Contains(strings.ToLower(text), "grpc") || strings.Contains(text, "tonic::") {
			return false
		}
		hasRoutes = hasRoutes || routeDefinition.MatchString(text)
	}
	return hasRoutes
}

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
	w.line("protos: %s", flowList(a.files))
	if len(a.importPaths) > 0 {
		w.line("proto-paths: [%s]", strings.Join(lists.Union(lists.Map(a.importPaths, choose), nil), ", "))
	}
	w.section("The purposes of the methods and their fields are guessed from their names. " + aboutAnswers)
	w.line("client:")
	w.writeCall("get", a.gets, storeBody(a.gets[0], false), rulesOfGet(a.gets[0]))
	w.writeCall("put", a.puts, storeBody(a.puts[0], true), rulesOfPut(a.puts[0]))
	if len(a.statuses) > 0 {
		answer := fieldsOf(a.statuses[0].Output())
		w.section("%s", signature(a.statuses[0]))
		w.line("status:")
		w.line("  method: %s", choose(lists.Map(a.statuses, protofiles.MethodName)))
		w.line("  leader: %s", scalar(leaderTemplate(answer)))
		if term := answer.find(termField); term != nil {
			w.line("  term: %s", term.path)
		}
	}
	used := slices.Concat(a.gets, a.puts, a.statuses)
	unused := lists.Filter(a.all, func(m method) bool { return !slices.Contains(used, m) })
	w.listMethods(unused, "The draft does not call these methods, which may serve for status, form or members:")
}

// writeCall writes a request with its rules, which are those for the first of the candidates for its method.
func (w *writer) writeCall(name string, candidates []method, body string, rules []string) {
	w.comment("  ", "In %s, %s", candidates[0].ParentFile().Path(), signature(candidates[0]))
	w.line("  %s:", name)
	w.line("    method: %s", choose(lists.Map(candidates, protofiles.MethodName)))
	w.line("    body: %s", scalar(body))
	w.line("    answers:")
	for _, rule := range rules {
		w.line("      - {%s}", rule)
	}
}

func storeBody(m method, isWrite bool) string {
	request := fieldsOf(m.Input())
	key := request.find(keyField)
	value := request.find(valueField)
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
func rulesOfGet(m method) (rules []string) {
	answer := fieldsOf(m.Output())
	outer := answer.outer()
	rules = refusalRules(answer, "not-leader")
	for _, reason := range lists.Filter(outer, field.isReason) {
		rules = append(rules, rule(fmt.Sprintf(isKeyMissing, reason.path), "not-found"))
	}
	rules = append(rules, failureRules(answer, withLeader("not-leader", outer))...)
	if success := outer.find(successField, protoreflect.BoolKind); success != nil {
		means := gap("not-found if only a missing key gives this answer; otherwise not-leader")
		rules = append(rules, rule("not .Answer."+success.path, means))
	}
	value := answer.find(valueField)
	selector := value.path
	switch found := outer.find(foundField, protoreflect.BoolKind); {
	case m.Output().ParentFile().Package() == "google.protobuf":
		selector = "body" // In JSON, a type such as StringValue is the bare value.
		rules = append(rules, rule("not .Answer", "not-found"))
	case found != nil:
		rules = append(rules, rule("not .Answer."+found.path, "not-found"))
	case value.HasPresence() && value.top() == value.path:
		rules = append(rules, rule(fmt.Sprintf("not (index .Answer %q)", value.path), "not-found"))
	default:
		rules = append(rules, rule("not .Answer."+value.top(), "not-found"))
	}
	if value.Kind() == protoreflect.BytesKind {
		selector += " | base64"
	}
	return append(rules, "code: OK, means: ok, value: "+selector, "code: NOT_FOUND, means: not-found")
}

// rulesOfPut returns the rules for the answer to a write. Many servers also say that they do not lead after they have
// appended a write, so only the user knows what a refusal means.
func rulesOfPut(m method) (rules []string) {
	answer := fieldsOf(m.Output())
	refused := gap("not-leader if such a write never takes effect; otherwise unknown")
	rules = refusalRules(answer, refused)
	for _, reason := range lists.Filter(answer.outer(), field.isReason) {
		condition := fmt.Sprintf("match %q .Answer.%s", answers.NotLeader.String(), reason.path)
		rules = append(rules, rule(condition, refused))
	}
	rules = append(rules, failureRules(answer, "unknown")...)
	if success := answer.outer().find(successField, protoreflect.BoolKind); success != nil {
		rules = append(rules, rule("not .Answer."+success.path, "unknown"))
	}
	return append(rules, "code: OK, means: ok")
}

// refusalRules returns the rule for a flag, a text or a message with which a node sends its client elsewhere. If only
// a remark or a leader could show a refusal, the condition is a gap, because a success may have these too.
func refusalRules(answer fields, means string) []string {
	for _, f := range answer {
		isRefusal := redirectField.MatchString(f.top()) || answers.NotLeader.MatchString(f.top())
		canBeEmpty := f.top() != f.path || f.Kind() == protoreflect.BoolKind || f.Kind() == protoreflect.StringKind
		if isRefusal && canBeEmpty {
			return []string{rule("not (not .Answer."+f.top()+")", withLeader(means, answer))}
		}
	}
	outer := answer.outer()
	hint := outer.find(hintField)
	if hint != nil && !slices.ContainsFunc(outer, field.isReason) && outer.find(successField) == nil {
		condition := gap("the condition of a refusal, perhaps with .Answer." + hint.path + "; or remove this rule")
		return []string{fmt.Sprintf("code: OK, if: %s, means: %s", condition, withLeader(means, answer))}
	}
	return nil
}

// withLeader returns the end of a rule for a follower's refusal.
func withLeader(means string, answer fields) string {
	if leader := answer.find(leaderField, protoreflect.StringKind); leader != nil && means == "not-leader" {
		return means + ", leader: " + leader.path
	}
	return means
}

// failureRules returns the rules for the errors and the codes that report a failure although the call has the code OK.
func failureRules(answer fields, means string) (rules []string) {
	for _, f := range answer {
		switch {
		case f.top() != f.path && errorField.MatchString(f.top()):
			rules = appendNew(rules, rule(`ne (print .Answer.`+f.top()+`) "<nil>"`, "unknown"))
		case !f.isOuter() || f.IsList():
		case f.is(errorField) && f.Message() != nil:
			rules = append(rules, rule(`ne (print .Answer.`+f.path+`) "<nil>"`, "unknown"))
		case f.is(errorField) && f.Kind() == protoreflect.StringKind:
			rules = append(rules, rule(`not (eq .Answer.`+f.path+` "" "OK")`, means))
		case f.is(errorField) && f.Kind() == protoreflect.BoolKind:
			rules = append(rules, rule(".Answer."+f.path, means))
		case f.is(codeField) && f.isScalar() && f.Kind() != protoreflect.BoolKind:
			successes := rank(f.enumValues(), successValue.MatchString)
			success := gaps.Mark(cmp.Or(oneOf(successes), "the code of a success") + "; a missing key needs an earlier rule")
			if len(successes) == 1 {
				success = successes[0]
			}
			rules = append(rules, rule(fmt.Sprintf("ne .Answer.%s %q", f.path, success), means))
		}
	}
	return rules
}
