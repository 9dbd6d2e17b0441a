package draft

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/protofiles"
	"github.com/capsize-raft/capsize/internal/commands/draft/compose"
)

type method = protoreflect.MethodDescriptor

// api is the gRPC methods of a repository, apart from those of Raft itself.
type api struct {
	all []method
	// gets and puts are the candidates for a key-value store, the likeliest first. The first two belong to one service.
	gets, puts []method
	// requests are these candidates, or else the other methods for clients, and files declare them.
	requests []method
	files    []string
	// statuses are the methods that tell whether a node leads.
	statuses []method
	// importPaths has the candidates for each directory of imports.
	importPaths [][]string
}

// isStore reports whether a service reads and writes keys. The API may be nil.
func (a *api) isStore() bool { return a != nil && len(a.puts) > 0 }

// These limits keep the draft of a large API readable.
const (
	maxProtoFiles = 50
	maxListed     = 30
)

var (
	serviceKeyword = lazy.Compile(`\bservice\s+\w+\s*(\{|/)`)
	raftMethod     = lazy.Compile(`(?i)append_?entr|(request|pre)_?(for_?)?vote|^vote$|install_?snapshot|` +
		`timeout_?now|heartbeat|^(send|raft|step|replicate)_?(raft)?_?(messages?|logs?)?$`)
	adminMethod = lazy.Compile(`(?i)join|leave|peer|member|voter|learner|cluster|leader|snapshot|health|liveness|` +
		`readiness|ping|metric|suspend|shutdown|crash|partition|isolate|internal|admin|debug|(add|remove)_?(node|server)`)
	// peerMethod matches the names of calls that only some implementations of Raft have between their nodes.
	peerMethod = lazy.Compile(`(?i)(read|commit|applied|match)_?index|quorum|campaign|catch_?up|^(forward|replicate)`)
	wordEnd    = lazy.Compile(`([a-z\d])([A-Z])|([A-Z])([A-Z][a-z])`)
	// readWord and changeWord match a word in the name of a method. A noun such as "list" is a verb only at its start.
	readWord = lazy.Compile(`^(list|search|describe|count|show|view|peek|has|is|exists?)_|` +
		`(^|_)(get|read|query|lookup|range|fetch|find|scan)_`)
	changeWord = lazy.Compile(`^(mark|save|create|add|set|put|update|delete|remove)_|_(and|or)_|^fetch_add_`)
	putMethod  = lazy.Compile(`(?i)put|set|write|store|insert|propose`)
	// conditional matches the names of methods that do more than a plain read or write.
	conditional = lazy.Compile(`Compare|If[A-Z]|And[A-Z]|NX|Batch|Multi|Txn`)
	weakWord    = lazy.Compile(`(?i)stale|local|eventual|inconsistent|serializable`)
)

func isProto(name string) bool { return strings.EqualFold(filepath.Ext(name), ".proto") }

// findAPI returns the methods for clients, or nil. A file that cannot be read is only noted if another one, or a
// compose file, can be used.
func (w *writer) findAPI() (*api, error) {
	paths := lists.Filter(w.repo.find(isProto), func(path string) bool {
		text, err := compose.ReadText(path)
		return err != nil || serviceKeyword.MatchString(text)
	})
	if len(paths) == 0 {
		paths = w.repo.find(isProto) // One of them may be so malformed that its service was not recognized.
	}
	a := new(api)
	var failure error
	var read []string
	isKnown := make(map[protoreflect.FullName]bool)
	finder := protofiles.Finder{Root: w.repo.root}
	// Each file is loaded alone, because a repository may have several copies of one.
	for _, path := range paths[:min(len(paths), maxProtoFiles)] {
		set, importPaths, err := finder.Load(filepath.Dir(w.path), path)
		if err != nil {
			failure = cmp.Or(failure, err)
			w.noteUnread(path, err)
			continue
		}
		read = append(read, w.relative(path))
		a.importPaths = append(a.importPaths, importPaths...)
		for _, m := range set.Methods() {
			if !isKnown[m.FullName()] && !raftMethod.MatchString(string(m.Name())) {
				isKnown[m.FullName()] = true
				a.all = append(a.all, m)
			}
		}
	}
	for _, path := range slices.Sorted(maps.Keys(finder.Unread)) {
		w.noteUnread(path, finder.Unread[path])
	}
	if len(read) == 0 && len(w.Sources) == 0 {
		return nil, failure
	}
	if len(read) == 0 {
		return nil, nil
	}
	a.classify()
	for _, m := range a.requests {
		a.files = lists.AppendNew(a.files, m.ParentFile().Path())
	}
	if len(a.files) == 0 {
		w.note("No method in %s seems to serve clients, so the draft does not use gRPC.", few(read))
		return nil, nil
	}
	a.statuses = lists.Filter(a.statuses, isBeside(cmp.Or(slices.Concat(a.puts, a.requests)...)))
	w.Sources = append(w.Sources, a.files...)
	return a, nil
}

// classify guesses the purpose of each method from its name and its fields.
func (a *api) classify() {
	unary := lists.Filter(a.all, func(m method) bool { return !m.IsStreamingClient() && !m.IsStreamingServer() })
	var gets, puts []method
	for _, m := range unary {
		name := string(m.Name())
		request, answer := fieldsOf(m.Input()), fieldsOf(m.Output())
		isPlain := request.find(keyField) != nil && !conditional.MatchString(name)
		switch {
		case len(request) == 0 && leaderTemplate(answer) != "":
			a.statuses = append(a.statuses, m)
		case isPlain && isRead(m) && len(answer.values()) > 0:
			gets = append(gets, m)
		case isPlain && putMethod.MatchString(name) && request.find(valueField) != nil:
			puts = append(puts, m)
		case isPlain && request.find(choiceField) != nil && request.find(valueField) != nil && answer.find(valueField) != nil:
			gets = append(gets, m) // One method takes all commands.
			puts = append(puts, m)
		}
	}
	// Two services need not share any state, so a read counts only beside a write, and the other way round.
	a.puts = lists.Filter(puts, func(put method) bool { return slices.ContainsFunc(gets, isBeside(put)) })
	gets = lists.Filter(gets, func(get method) bool { return slices.ContainsFunc(puts, isBeside(get)) })
	if !a.isStore() {
		a.requests = lists.Filter(unary, func(m method) bool {
			return !isAdministrative(m) && !isForPeers(m) && m.Input().Fields().Len() > 0
		})
		a.requests = lists.Filter(a.requests, isBeside(cmp.Or(a.requests...)))
		a.requests = a.requests[:min(len(a.requests), maxListed)]
		return
	}
	lists.Rank(a.puts, func(m method) bool { return !isAdministrative(m) })
	slices.SortStableFunc(gets, func(a, b method) int { return len(a.Name()) - len(b.Name()) }) // Get precedes FastGet.
	a.gets = lists.Rank(gets, func(m method) bool { return !weakWord.MatchString(string(m.Name())) })
	lists.Rank(a.gets, isBeside(a.puts[0]), func(m method) bool { return strictWord.MatchString(string(m.Name())) })
	a.puts = lists.Filter(a.puts, func(put method) bool { return slices.ContainsFunc(a.gets, isBeside(put)) })
	a.requests = slices.Concat(a.gets, a.puts)
}

// isRead reports whether a method is named like one that changes nothing, as FastGet is and GetOrCreate is not.
func isRead(m method) bool {
	name := strings.ToLower(wordEnd.ReplaceAllString(string(m.Name()), "${1}${3}_${2}${4}")) + "_"
	return readWord.MatchString(name) && !changeWord.MatchString(name)
}

func isAdministrative(m method) bool {
	return adminMethod.MatchString(string(m.Parent().Name() + " " + m.Name()))
}

// isForPeers reports whether the nodes seem to call a method among themselves. A term alone does not show that, because
// the request of a client may have one too, so the method must also carry nothing of the application.
func isForPeers(m method) bool {
	request, answer := fieldsOf(m.Input()), fieldsOf(m.Output())
	if peerMethod.MatchString(string(m.Name())) || request.find(protocolField) != nil {
		return true
	}
	isPlumbing := func(f field) bool { return f.isPosition() || f.is(partyField) || f.is(leaderField) }
	isOutcome := func(f field) bool { return f.Kind() == protoreflect.BoolKind || f.is(errorField) || f.isReason() }
	return slices.ContainsFunc(slices.Concat(request, answer), field.isPosition) && lists.All(request, isPlumbing) &&
		lists.All(answer, func(f field) bool { return isPlumbing(f) || isOutcome(f) })
}

// isBeside returns a test for the methods that belong to the same service as one.
func isBeside(one method) func(method) bool {
	return func(other method) bool { return one.Parent().FullName() == other.Parent().FullName() }
}

// signature describes a method with its fields.
func signature(m method) string {
	if m.IsStreamingClient() || m.IsStreamingServer() {
		return protofiles.MethodName(m) + " is a stream, which a system file cannot call."
	}
	return fmt.Sprintf("%s takes %s, and returns %s.", protofiles.MethodName(m),
		cmp.Or(few(fieldsOf(m.Input()).paths()), "nothing"), cmp.Or(few(fieldsOf(m.Output()).paths()), "nothing"))
}
