package draft

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/protofiles"
	"github.com/capsize-raft/capsize/internal/draft/compose"
)

type method = protoreflect.MethodDescriptor

// api is the gRPC methods of a repository, apart from those of Raft itself.
type api struct {
	all []method
	// get and put are nil unless the methods are those of a key-value store. Otherwise changes and reads are set.
	get, put       method
	changes, reads []method
	// Either of status and ready may be nil.
	status, ready method
}

// These limits keep the draft of a large API readable.
const (
	maxProtoFiles = 50
	maxRequests   = 8
	maxListed     = 30
)

var (
	serviceKeyword = lazy.Compile(`\bservice\s+\w+\s*(\{|/)`)
	raftMethod     = lazy.Compile(`(?i)append_?entr|(request|pre)_?vote|^vote$|install_?snapshot|timeout_?now|heartbeat|` +
		`^(send|raft|step|replicate)_?(raft)?_?(messages?|logs?)?$`)
	adminMethod = lazy.Compile(`(?i)join|leave|peer|member|voter|learner|cluster|leader|snapshot|health|liveness|` +
		`readiness|ping|metric|suspend|shutdown|crash|partition|internal|admin|(add|remove)_?(node|server)`)
	readyMethod = lazy.Compile(`(?i)^(is)?(ready|readiness)`)
	getMethod   = lazy.Compile(`(?i)^(kv|client|handle)?_?(get|read|query|lookup|range|fetch)`)
	putMethod   = lazy.Compile(`(?i)^(kv|client|handle)?_?(put|set|write|store|insert|propose)`)
	readMethod  = lazy.Compile(`(?i)^(get|list|read|query|lookup|range|fetch|find|search|scan|describe|count|consume)`)
)

func isProto(name string) bool { return strings.EqualFold(filepath.Ext(name), ".proto") }

// findAPI returns the methods for clients, or nil. A file that cannot be read is only noted if another one, or a
// compose file, can be used.
func (w *writer) findAPI() (*api, error) {
	var paths, others []string
	for _, path := range w.repo.find(isProto) {
		if text, err := compose.ReadText(path); err != nil || serviceKeyword.MatchString(text) {
			paths = append(paths, path)
		} else {
			others = append(others, path)
		}
	}
	if len(paths) == 0 {
		paths = others // One of them may be so malformed that its service was not recognized.
	}
	a := new(api)
	var failure error
	var read []string
	isKnown := make(map[protoreflect.FullName]bool)
	// Each file is loaded alone, because a repository may have several copies of one.
	for _, path := range paths[:min(len(paths), maxProtoFiles)] {
		set, err := protofiles.Load(filepath.Dir(w.path), []string{path}, nil)
		if err != nil {
			failure = cmp.Or(failure, err)
			w.note("%s is left out, because it cannot be read: %v", w.relative(path), err)
			continue
		}
		read = append(read, w.relative(path))
		for _, m := range set.Methods() {
			if !isKnown[m.FullName()] && !raftMethod.MatchString(string(m.Name())) {
				isKnown[m.FullName()] = true
				a.all = append(a.all, m)
			}
		}
	}
	if len(read) == 0 && len(w.Sources) == 0 {
		return nil, failure
	}
	if len(read) == 0 {
		return nil, nil
	}
	a.classify()
	if a.put == nil && len(a.changes) == 0 {
		w.note("No unary method in %s seems to write for a client, so the draft does not use gRPC.", few(read))
		return nil, nil
	}
	w.Sources = append(w.Sources, a.files()...)
	return a, nil
}

// classify guesses the purpose of each method from its name and its fields.
func (a *api) classify() {
	unary := lists.Filter(a.all, func(m method) bool { return !m.IsStreamingClient() && !m.IsStreamingServer() })
	// Get is more likely the plain read than GetStale is.
	slices.SortStableFunc(unary, func(a, b method) int { return len(a.Name()) - len(b.Name()) })
	for _, m := range unary {
		name := string(m.Name())
		request := fieldsOf(m.Input())
		answer := fieldsOf(m.Output())
		hasKey := request.find(keyField) != nil
		switch {
		case len(request) == 0 && leaderTemplate(answer) != "":
			a.status = cmp.Or(a.status, m)
		case len(request) == 0 && readyMethod.MatchString(name):
			a.ready = cmp.Or(a.ready, m)
		case a.get == nil && getMethod.MatchString(name) && hasKey && answer.find(valueField) != nil:
			a.get = m
			a.reads = append(a.reads, m)
		case a.put == nil && putMethod.MatchString(name) && hasKey && request.find(valueField) != nil:
			a.put = m
			a.changes = append(a.changes, m)
		case adminMethod.MatchString(string(m.Parent().Name()) + " " + name):
		case readMethod.MatchString(name):
			a.reads = append(a.reads, m)
		case m.Input().Fields().Len() > 0:
			a.changes = append(a.changes, m)
		}
	}
	if a.get != nil && a.put != nil {
		a.changes = nil
		a.reads = nil
		return
	}
	a.get = nil
	a.put = nil
	if len(a.reads) == 0 && len(a.changes) > 1 && a.status != nil {
		a.reads = []method{a.status} // No other method shows anything of the state.
	}
	a.changes = a.changes[:min(len(a.changes), maxRequests)]
	a.reads = a.reads[:min(len(a.reads), maxRequests)]
}

// used returns the methods that the draft calls.
func (a *api) used() []method {
	all := slices.Concat([]method{a.get, a.put, a.status, a.ready}, a.changes, a.reads)
	return lists.Filter(all, func(m method) bool { return m != nil })
}

func (a *api) files() (paths []string) {
	for _, m := range a.used() {
		paths = appendNew(paths, m.ParentFile().Path())
	}
	return paths
}

// signature describes a method with its fields.
func signature(m method) string {
	if m.IsStreamingClient() || m.IsStreamingServer() {
		return protofiles.MethodName(m) + " is a stream, which a system file cannot call."
	}
	describe := func(message protoreflect.MessageDescriptor) string {
		return cmp.Or(few(lists.Map(fieldsOf(message), func(f field) string { return f.path })), "nothing")
	}
	return fmt.Sprintf("%s takes %s, and returns %s.", protofiles.MethodName(m), describe(m.Input()), describe(m.Output()))
}
