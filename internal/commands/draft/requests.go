package draft

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/protofiles"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// writeClient writes the requests of clients and the status. The API may be nil.
func (w *writer) writeClient(a *api) {
	switch {
	case w.client.Keys != "":
		w.line("\n%s", strings.TrimSpace(w.client.Keys))
	case a != nil:
		w.writeGRPC(a)
	default:
		w.writeHTTP()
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
		"For gRPC, see docs/requests.md, and for any other protocol docs/client-programs.md.")
	w.section("If a node reports its role and term, faults can aim at the leader, and more rules can be tested:")
	w.line(`# status: {method: GET, path: /status, term: term, leader: '{{eq .Answer.role "leader"}}'}`)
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
			routes = lists.AppendNew(routes, found[1])
		}
		if len(routes) > 0 {
			w.comment("", "%s has the routes %s", w.relative(file), lists.And(routes))
		}
		listed += len(routes)
	}
}

func (w *writer) writeGRPC(a *api) {
	w.section("These files declare the gRPC methods below: see docs/requests.md.")
	w.listRoutes()
	w.line("protos: %s", flowList(a.files))
	if len(a.importPaths) > 0 {
		w.line("proto-paths: [%s]", strings.Join(lists.Union(lists.Map(a.importPaths, choose), nil), ", "))
	}
	w.section("The purposes of the methods and their fields are guessed from their names. " + aboutAnswers)
	w.line("client:")
	if a.isStore() {
		w.writeCall("  ", "get", a.gets, bodyOf(a.gets[0], keyField, nil, nil), rulesOfGet(a.gets[0]))
		rules := rulesOfChange(a.puts[0], gap("not-leader if such a write never takes effect; otherwise unknown"))
		w.writeCall("  ", "put", a.puts, bodyOf(a.puts[0], keyField, valueField, nil), rules)
		w.askAboutStore(a.gets[0], a.puts[0])
	} else {
		w.writeApplication(a.requests)
	}
	if w.hasServer || w.repo.servesTests(filepath.Join(filepath.Dir(w.path), a.files[0])) {
		w.assume("protos", "every node offers these methods of %s to clients over plain gRPC", a.files[0])
	}
	if w.hasServer || !a.isStore() {
		w.assume("answers", "the answers mean what the rules take them for")
	}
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
	used := slices.Concat(a.requests, a.statuses)
	if unused := lists.Filter(a.all, func(m method) bool { return !slices.Contains(used, m) }); len(unused) > 0 {
		w.note("These methods are not called, and may serve for status, form or members: %s.", namesOfMethods(unused))
	}
}

func namesOfMethods(all []method) string { return few(lists.Map(all, protofiles.MethodName)) }

// writeCall writes a request with its rules, which are those for the first of the candidates for its method.
func (w *writer) writeCall(indent, name string, candidates []method, body string, rules []string) {
	w.comment(indent, "In %s, %s", candidates[0].ParentFile().Path(), signature(candidates[0]))
	w.line("%s%s:", indent, scalar(name))
	w.line("%s  method: %s", indent, choose(lists.Map(candidates, protofiles.MethodName)))
	w.line("%s  body: %s", indent, scalar(body))
	w.line("%s  answers:", indent)
	for _, rule := range rules {
		w.line("%s    - {%s}", indent, rule)
	}
}

// askAboutStore names what a .proto file does not settle: whether a request may lack a field, and what the values of
// a field in an answer mean. Only a value, a flag for a missing key and an error that is a message have one reading.
func (w *writer) askAboutStore(get, put method) {
	if weakWord.MatchString(string(get.Name())) {
		w.ask("consistency", "%s is meant to be linearizable", get.Name())
	}
	var unset, unread []string
	for _, m := range []method{get, put} {
		for _, f := range fieldsOf(m.Input()) {
			if !f.is(keyField) && !f.is(valueField) && (f.usualValue() == "" || f.is(requestField)) {
				unset = lists.AppendNew(unset, f.path)
			}
		}
		for _, f := range fieldsOf(m.Output()) {
			isError := f.is(errorField) && f.Message() != nil || f.top() != f.path && errorField.MatchString(f.top())
			if !f.is(keyField) && !f.is(valueField) && !f.is(foundField) && !isError {
				unread = lists.AppendNew(unread, f.path)
			}
		}
	}
	if len(unset) > 0 {
		w.assume("bodies", "the bodies are right about %s", few(unset))
	}
	if len(unread) > 0 {
		w.assume("answers", "the rules tell a success, a missing key and a refusal apart by %s", few(unread))
	}
}

// valueFields has the pattern for the fields that get a new value, which only the changes of an application have.
var valueFields = map[string]*lazy.Regexp{"changes": lazy.Compile(`.`)}

// maxDrafted has the number of requests that suffice for a first verdict.
var maxDrafted = map[string]int{"changes": 2, "reads": 1}

var makingWord = lazy.Compile(`(?i)^(create|add|open|new|put|set|insert|register|enqueue|publish|send|acquire)`)

func isMaker(m method) bool { return makingWord.MatchString(string(m.Name())) }

// writeApplication writes some changes and reads of a system that is no key-value store, as their names suggest.
func (w *writer) writeApplication(requests []method) {
	// An identifier is kept if a change returns it without taking it.
	keepers := make(map[string]method)
	groups := make(map[string][]method)
	for _, m := range requests {
		if isRead(m) {
			groups["reads"] = append(groups["reads"], m)
			continue
		}
		groups["changes"] = append(groups["changes"], m)
		for _, f := range fieldsOf(m.Output()) {
			takes := func(other method) bool { return other.Input().Fields().ByName(f.Name()) != nil }
			if f.isScalar() && f.is(idField) && f.top() == f.path && !takes(m) && slices.ContainsFunc(requests, takes) {
				keepers[f.path] = cmp.Or(keepers[f.path], m)
			}
		}
	}
	// The changes that make something come first, because the others need what they have made.
	slices.SortStableFunc(groups["changes"], func(a, b method) int { return lists.TrueFirst(isMaker(a), isMaker(b)) })
	var omitted []method
	for group, all := range groups {
		count := min(len(all), maxDrafted[group])
		omitted = append(omitted, all[count:]...)
		groups[group] = all[:count]
	}
	maps.DeleteFunc(keepers, func(_ string, m method) bool { return slices.Contains(omitted, m) })
	if omitted := lists.Filter(requests, func(m method) bool { return slices.Contains(omitted, m) }); len(omitted) > 0 {
		w.note("After the first verdict, add these methods to the changes and the reads: %s.", namesOfMethods(omitted))
	}
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		w.line("  %s:", group)
		for _, m := range groups[group] {
			body := bodyOf(m, idField, valueFields[group], keepers)
			// Only the user knows whether a change that was refused can still take effect.
			refused := map[string]string{"changes": "unknown", "reads": "not-leader"}[group]
			w.writeCall("    ", string(m.Name()), []method{m}, body, rulesOfChange(m, refused))
			kept := lists.Filter(fieldsOf(m.Output()), func(f field) bool { return keepers[f.path] == m })
			if len(kept) > 0 {
				w.line("      keep: {%s}", lists.Join(kept, ", ", func(f field) string { return f.path + ": " + f.path }))
			}
		}
		w.assume(group, "the %s of docs/application.md are %s", group, few(lists.Map(groups[group], protofiles.MethodName)))
	}
	w.assume("bodies", "the server accepts the bodies of these requests")
}

// bodyOf returns the template of a request, in which the fields with such names get the key and a new value. The
// pattern for values is nil in a read. A field for which keepers has a change gets what that change has returned.
func bodyOf(m method, key, value *lazy.Regexp, keepers map[string]method) string {
	return fieldsOf(m.Input()).body(func(f field) string {
		switch {
		case keepers[f.path] != nil:
			return fmt.Sprintf("{{json (.Kept %q)}}", f.path)
		case key == keyField && f.operationFor(value != nil) != "":
			return strconv.Quote(f.operationFor(value != nil))
		case f.usualValue() != "" || f.Kind() == protoreflect.BoolKind || f.Enum() != nil:
			return f.usualValue()
		case f.is(key):
			return f.encode(".Key")
		case value != nil && f.is(value):
			return f.encode(".Value")
		}
		return ""
	})
}

// rule returns a rule for an answer with the code OK.
func rule(condition, means string) string {
	return fmt.Sprintf("code: OK, if: %s, means: %s", scalar("{{"+condition+"}}"), means)
}

// isKeyMissing is the condition for a field with an error. "Leader not found" must not count as a missing key.
const isKeyMissing = `and (match "(?i)not.?found|no.?(such.?)?key|not.?exist" .Answer.%[1]s) ` +
	`(not (match "(?i)leader" .Answer.%[1]s))`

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
	value := answer.values()[0]
	selector := value.path
	if !value.is(valueField) {
		selector = gap(oneOf(answer.values().paths()) + " if that field has the value")
	}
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

// rulesOfChange returns the rules for the answer to a request that may have an effect. Many servers also say that they
// do not lead after they have appended a write, so only the user knows what a refusal means.
func rulesOfChange(m method, refused string) (rules []string) {
	answer := fieldsOf(m.Output())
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

// refusalRules returns the rule for a flag, a text or a message with which a node sends its client elsewhere.
func refusalRules(answer fields, means string) []string {
	for _, f := range answer {
		isRefusal := redirectField.MatchString(f.top()) || answers.NotLeader.MatchString(f.top())
		canBeEmpty := f.top() != f.path || f.Kind() == protoreflect.BoolKind || f.Kind() == protoreflect.StringKind
		if isRefusal && canBeEmpty {
			return []string{rule("not (not .Answer."+f.top()+")", withLeader(means, answer))}
		}
	}
	if leads := answer.outer().find(isLeaderField, protoreflect.BoolKind); leads != nil {
		return []string{rule("not .Answer."+leads.path, withLeader(means, answer))}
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
			rules = lists.AppendNew(rules, rule(`ne (print .Answer.`+f.top()+`) "<nil>"`, "unknown"))
		case !f.isOuter() || f.IsList():
		case f.is(errorField) && f.Message() != nil:
			rules = append(rules, rule(`ne (print .Answer.`+f.path+`) "<nil>"`, "unknown"))
		case f.is(errorField) && f.Kind() == protoreflect.StringKind:
			rules = append(rules, rule(`not (eq .Answer.`+f.path+` "" "OK")`, means))
		case f.is(errorField) && f.Kind() == protoreflect.BoolKind:
			rules = append(rules, rule(".Answer."+f.path, means))
		case f.is(codeField) && f.isScalar() && f.Kind() != protoreflect.BoolKind:
			successes := lists.Rank(f.enumValues(), successValue.MatchString)
			code := cmp.Or(oneOf(successes), "the code of a success")
			success := mistakes.GapMark(code + "; a missing key needs an earlier rule")
			if len(successes) == 1 {
				success = successes[0]
			}
			rules = append(rules, rule(fmt.Sprintf("ne .Answer.%s %q", f.path, success), means))
		}
	}
	return rules
}
