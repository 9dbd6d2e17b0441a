package command

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/systems/web"
)

// This file validates the requests that call gRPC methods. It needs none of the libraries that send them.

// grpcTransport sends such requests, whose bodies are still in JSON.
type grpcTransport interface {
	exchange(*web.Client, *grpcMethod, *http.Request) (httpAnswer, error)
	// frame returns the body as it is sent.
	frame(*web.Client, *grpcMethod, *http.Request) ([]byte, error)
	// files returns the paths of the files that the types were read from.
	files() []string
}

// grpcMethod is what a [Request] has if it calls a gRPC method.
type grpcMethod struct {
	// name has the form kv.Store/Get.
	name string
	// words has the words of the request's rules and selectors, which show how the file spells the fields.
	words map[string]bool
}

var (
	// grpcMethodName matches the forms that grpcurl and logs have: kv.Store/Get, kv.Store.Get and /kv.Store/Get.
	grpcMethodName = lazy.Compile(`^/?(\w+(?:\.\w+)*)[./](\w+)$`)
	fieldName      = lazy.Compile(`\w+`)
)

// compileMethod validates the method, and returns the template of the path.
func (r *Request) compileMethod(where string) (path string, err error) {
	if parts := grpcMethodName.FindStringSubmatch(r.Method); parts != nil {
		if r.Path != "" {
			return "", fmt.Errorf("%s.path: a call of the gRPC method %s has no path", where, r.Method)
		}
		r.grpc = &grpcMethod{name: parts[1] + "/" + parts[2]}
		return "/" + r.grpc.name, nil
	}
	switch r.Method {
	case http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete, http.MethodPatch:
	default:
		return "", fmt.Errorf("%s.method: %q: want GET, PUT, POST, PATCH or DELETE, or a gRPC method such as kv.Store/Get",
			where, r.Method)
	}
	if !strings.HasPrefix(r.Path, "/") {
		return "", fmt.Errorf("%s.path: %q: want a path that begins with /", where, r.Path)
	}
	return r.Path, nil
}

// compileStatus validates the keys status and code of a rule.
func (a *Answer) compileStatus(where string, isGRPC bool) error {
	switch {
	case !isGRPC && a.Code != "":
		return fmt.Errorf("%s.code: only the answer of a gRPC method has a code; an HTTP answer has a status", where)
	case isGRPC && a.Status != 0:
		return fmt.Errorf("%s.status: the answer of a gRPC method has a code instead, such as code: OK", where)
	case !isGRPC:
		a.status = a.Status
	case a.Code != "":
		status, ok := answers.ParseGRPCCode(a.Code)
		if !ok {
			return fmt.Errorf("%s.code: unknown code %q; %s", where, a.Code, mistakes.Suggest(a.Code, answers.GRPCCodes))
		}
		a.status = status
	case a.Match+a.If == "" && slices.Contains([]string{meansOK, meansNotFound, meansRefused}, a.Means):
		a.status = answers.GRPCOK // Nobody who writes {means: ok} wants an error to count as a result.
	}
	return nil
}

// grpcRequests returns the requests that call gRPC methods, sorted by their keys in the file.
func (s *Spec) grpcRequests() (found []*Request) {
	all := s.Client.requests()
	for where, call := range s.calls {
		all[where] = &call.Request
	}
	for name, action := range s.Maintenance {
		all["maintenance."+name] = &action.Request
	}
	for _, where := range slices.Sorted(maps.Keys(all)) {
		if all[where].grpc != nil {
			found = append(found, all[where])
		}
	}
	return found
}

// UsesGRPC reports whether the file calls a gRPC method.
func (s *Spec) UsesGRPC() bool { return len(s.grpcRequests()) > 0 }

// UsesProtos reports whether the file needs the libraries of protobuf.
func (s *Spec) UsesProtos() bool { return s.UsesGRPC() || s.Traits.SnapshotMessage != "" }

// ProtoFiles returns the paths of the files that the key protos names, and of their imports.
func (s *Spec) ProtoFiles() ([]string, error) {
	transport, err := s.newGRPCTransport()
	if transport == nil {
		return nil, err
	}
	return transport.files(), nil
}

// readsWrittenValues matches the keys of the requests whose results are values that a client has written.
var readsWrittenValues = lazy.Compile(`^client\.(get|cas|operations\.(queue|register-transactions))\b`)

// compileGRPC decides how the answers of gRPC methods are read.
func (s *Spec) compileGRPC() error {
	for _, r := range s.grpcRequests() {
		node := s.root
		for rest := r.where + ":"; node != nil && rest != ":"; {
			node, _, rest = descend(node, rest)
		}
		r.grpc.words = make(map[string]bool)
		if node != nil {
			addWords(r.grpc.words, node)
		}
		if r.grpc == s.Client.acquire.grpc { // Its key keep is no longer in the tree of the file.
			for _, selector := range s.Client.acquire.Keep {
				addWords(r.grpc.words, &yaml.Node{Value: selector})
			}
		}
		for i := range r.Answers {
			r.Answers[i].value.defaultIsNull = readsWrittenValues.MatchString(r.where)
		}
	}
	return nil
}

// addWords adds the words in the values of a request, except for those that say what is sent.
func addWords(words map[string]bool, node *yaml.Node) {
	for _, word := range fieldName.FindAllString(node.Value, -1) {
		words[word] = true
	}
	sent := []string{"method", "body", "headers", "before"}
	for i, child := range node.Content {
		if node.Kind != yaml.MappingNode || i%2 == 1 && !slices.Contains(sent, node.Content[i-1].Value) {
			addWords(words, child)
		}
	}
}

// indeterminateCodes prove nothing by themselves. A follower that forwards a call returns UNAVAILABLE, for example, if
// it loses its connection after the leader has executed the call.
var indeterminateCodes = []int{
	answers.GRPCCancelled, answers.GRPCUnknown, answers.GRPCDeadlineExceeded, answers.GRPCResourceExhausted,
	answers.GRPCInternal, answers.GRPCUnavailable,
}

// defaultGRPCRules is like [defaultRules] for a gRPC method. FAILED_PRECONDITION has no rule, because servers use it
// both for a refused change and for a node that does not lead.
func defaultGRPCRules() (rules []Answer) {
	add := func(means string, statuses ...int) {
		for _, status := range statuses {
			rules = append(rules, Answer{Code: answers.StatusName(status), Means: means})
		}
	}
	add(meansOK, answers.GRPCOK)
	add(meansNotFound, answers.GRPCNotFound)
	add(meansRefused, answers.GRPCAlreadyExists)
	add(meansUnknown, indeterminateCodes...)
	return rules
}

// warningsOfGRPC describes the rules of changes that conclude too much from a code.
func (s *Spec) warningsOfGRPC() (warnings []string) {
	for _, r := range s.grpcRequests() {
		isChange := r == s.Client.Delete || strings.Contains(r.Body, ".Value")
		for i, a := range r.Answers {
			deniesEffect := a.Means == meansFail || a.Means == meansNotLeader || a.Means == meansRefused
			isVague := a.Match+a.If == "" && (a.status == 0 || slices.Contains(indeterminateCodes, a.status))
			if isChange && deniesEffect && isVague {
				warnings = append(warnings, fmt.Sprintf("%s.answers[%d]: this rule may accuse a correct system, because such "+
					"an error can also follow a change that was executed: add a match for the message", r.where, i))
			}
		}
	}
	return warnings
}
