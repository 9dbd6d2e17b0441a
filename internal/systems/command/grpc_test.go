package command

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/certs"
	"github.com/capsize-raft/capsize/internal/base/protofiles"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

const grpcFile = `
name: mine
ports: {client: {number: 8000}}
start: [./node]
protos: [store.proto]
client:
  headers: {Content-Type: application/json, token: open}
  get: {method: kv.Store.Call, answers: [{means: ok, value: value}, {code: 404, means: not-found}]}
  put:
    method: kv.Store/Call
    body: '{"key": {{json .Key}}, "value": {{.Value}}}'
    answers:
      - {if: '{{ne .Answer.leaderId ""}}', means: not-leader, leader: leaderId}
      - {code: OK, means: ok, revision: current_term}
      - {code: FailedPrecondition, match: 'ask "(\S+)"$', means: not-leader, leader: $1}
      - {match: trailer, means: not-leader, leader: $leader}
      - {if: '{{eq .Answer.code "ABORTED"}}', means: not-leader, leader: details.0.leaderId}
      - {code: UNAVAILABLE, means: fail}
  watch:
    method: kv.Store/Call
    body: '{"value": {{.After}}}'
    answers: [{means: ok, value: body}]
    change: {key: key, value: value, revision: currentTerm}
  operations:
    plain-lock:
      acquire: {method: kv.Store/Call, keep: {term: currentTerm}, answers: [{means: ok}]}
      release: {method: kv.Store/Call, body: '{"value": {{.Kept "term"}}}', answers: [{means: ok}]}
  changes: {add: {method: kv.Store/Call}}
  reads: {show: {method: kv.Store/Call}}
status: {method: /kv.Store/Call, term: currentTerm, leader: '{{eq .Answer.leader_id .Node}}'}
form: [{method: kv.Store/Call, body: '{"key": {{json .Node}}}'}]
faults: {slow: {inject: {method: kv.Store/Call}, heal: {method: kv.Store/Call, body: '{"value": 5}'}}}
`

// valueFive is an encoded kv.Entry.
const valueFive = "\x10\x05"

func encodedField(number protowire.Number, content string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), content))
}

func framed(message string) string {
	return string(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message)))) + message
}

// grpcReply answers with a body and with pairs of trailers.
func grpcReply(body string, trailers ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/grpc")
		for i := 0; i < len(trailers); i += 2 {
			w.Header().Set(http.TrailerPrefix+trailers[i], trailers[i+1])
		}
		_, _ = io.WriteString(w, body)
	}
}

func grpcOK(message string) http.HandlerFunc { return grpcReply(framed(message), "Grpc-Status", "0") }

func grpcError(code, message string, trailers ...string) http.HandlerFunc {
	return grpcReply("", append(trailers, "Grpc-Status", code, "Grpc-Message", message)...)
}

// grpcSpec returns grpcFile with pairs of replacements.
func grpcSpec(edits ...string) (*Spec, error) {
	return Parse("mine.yaml", []byte(strings.NewReplacer(edits...).Replace(grpcFile)), "testdata")
}

// grpcNode starts a server, and returns a client of the copy that a run would save of the file.
func grpcNode(t *testing.T, handler http.HandlerFunc, edits ...string) (*client, *httptest.Server) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	spec, err := grpcSpec(edits...)
	must(err)
	saved := filepath.Join(t.TempDir(), "system.yaml")
	must(spec.Save(saved))
	spec, err = Load(saved)
	must(err)
	system, err := newSystem(spec)
	must(err)
	server := httptest.NewUnstartedServer(handler)
	if spec.usesTLS() {
		authority, err := certs.NewAuthority()
		if err != nil {
			t.Fatal(err)
		}
		identity, err := authority.Issue("n1", []string{"127.0.0.1"})
		must(err)
		own, err := identity.ClientConfig()
		must(err)
		server.TLS = &tls.Config{Certificates: own.Certificates, ClientAuth: tls.RequireAnyClientCert}
		server.EnableHTTP2 = true
		server.StartTLS()
	} else {
		server.Config.Protocols = new(http.Protocols)
		server.Config.Protocols.SetUnencryptedHTTP2(true)
		server.Start()
	}
	kv, err := system.Open(pair{client: server.Listener.Addr().String()}, "n1")
	must(err)
	t.Cleanup(func() {
		_ = kv.Close()
		system.web.Close()
		server.Close()
	})
	return kv.(*client), server
}

func TestOnlyAStatusFromTheServerCanMakeAGRPCCallFail(t *testing.T) {
	const details = "Grpc-Status-Details-Bin"
	hint := encodedField(3, encodedField(1, "x/kv.Entry")+encodedField(2, encodedField(3, "n2")))
	inBase64 := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	for name, c := range map[string]struct {
		handler   http.HandlerFunc
		want      histories.Type
		leader    string
		unmatched uint16
	}{
		"success":                    {grpcOK(""), histories.OK, "", 0},
		"a rule for the code":        {grpcError("14", "busy"), histories.Fail, "", 0},
		"another message":            {grpcError("9", "no"), histories.Info, "", answers.GRPCFailedPrecondition},
		"an invented code":           {grpcError("307", ""), histories.Info, "", 1307},
		"a leader in a field":        {grpcOK(encodedField(3, "n2")), histories.Fail, "n2", 0},
		"a leader in the message":    {grpcError("9", `ask%20"n2"`), histories.Fail, "n2", 0},
		"a leader in a trailer":      {grpcError("9", "trailer", "Leader", "n2"), histories.Fail, "n2", 0},
		"a leader in the details":    {grpcError("10", "", details, inBase64("\x08\x0a"+hint)), histories.Fail, "n2", 0},
		"details without a code":     {grpcError("10", "", details, inBase64(hint)), histories.Fail, "", 0},
		"details that are no status": {grpcError("9", "no", details, inBase64("\xff")), histories.Info, "", answers.GRPCFailedPrecondition},
		"details of another code":    {grpcError("9", "no", details, inBase64("\x08\x0e")), histories.Info, "", answers.GRPCFailedPrecondition},
		"a wrong percent sign":       {grpcError("14", "100% busy"), histories.Fail, "", 0},
		"an error after a result":    {grpcReply(framed(""), "Grpc-Status", "2"), histories.Info, "", answers.GRPCUnknown},
		"no status":                  {grpcReply(framed("")), histories.Info, "", answers.Malformed},
		"no result":                  {grpcError("0", ""), histories.Info, "", answers.Malformed},
		"half a result":              {grpcReply(framed(valueFive)[:5], "Grpc-Status", "0"), histories.Info, "", answers.Malformed},
		"a field of another type":    {grpcOK(encodedField(2, "5")), histories.Info, "", answers.GRPCOK},
		"a huge result":              {grpcOK(encodedField(1, strings.Repeat("x", answers.MaxBytes))), histories.Info, "", 0},
		"a proxy's 503":              {func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) }, histories.Info, "", answers.Incomplete},
		"a reset stream":             {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, histories.Info, "", 0},
	} {
		var calls atomic.Int32
		kv, _ := grpcNode(t, func(w http.ResponseWriter, r *http.Request) {
			calls.Add(1)
			c.handler(w, r)
		})
		_, err := kv.Put(t.Context(), "k", 5)
		redirect := new(histories.NotLeader)
		errors.As(err, &redirect)
		if histories.Outcome(err) != c.want || redirect.Leader != c.leader || answers.UnmatchedStatus(err) != c.unmatched ||
			calls.Load() != 1 {
			t.Errorf("%s: %s after %d calls: %v", name, histories.Outcome(err), calls.Load(), err)
		}
	}
}

func TestALostGRPCConnectionIsIndeterminateAndTheNextCallDialsAtOnce(t *testing.T) {
	var calls atomic.Int32
	interruptions := make(chan func(), 1)
	kv, server := grpcNode(t, func(w http.ResponseWriter, r *http.Request) {
		calls.Add(1)
		select {
		case interrupt := <-interruptions:
			interrupt()
			<-r.Context().Done()
		default:
			grpcOK("")(w, r)
		}
	})
	ctx, cancel := context.WithCancel(t.Context())
	for _, interrupt := range []func(){server.CloseClientConnections, cancel} {
		if _, err := kv.Put(ctx, "k", 1); err != nil {
			t.Fatal(err)
		}
		interruptions <- interrupt
		if _, err := kv.Put(ctx, "k", 2); histories.Outcome(err) != histories.Info || !answers.Lost.MatchString(err.Error()) {
			t.Errorf("an interrupted call is %s: %v", histories.Outcome(err), err)
		}
	}
	server.Close()
	if _, err := kv.Put(t.Context(), "k", 3); !errors.Is(err, histories.ErrNotSent) || calls.Load() != 4 {
		t.Errorf("after %d calls, a node that is down gives %v", calls.Load(), err)
	}
}

func TestAGRPCReadTellsAMissingValueFromAnError(t *testing.T) {
	for name, c := range map[string]struct {
		handler http.HandlerFunc
		want    histories.Type
		value   histories.Value
	}{
		"a value":          {grpcOK(valueFive), histories.OK, histories.Int(5)},
		"an unset field":   {grpcOK(""), histories.OK, histories.Nil},
		"an invented code": {grpcError("404", ""), histories.OK, histories.Nil},
		"another error":    {grpcError("14", ""), histories.Info, histories.Nil},
	} {
		kv, _ := grpcNode(t, c.handler)
		if got, err := kv.Get(t.Context(), "k"); histories.Outcome(err) != c.want || !got.Value.Equal(c.value) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

func TestEveryKindOfRequestCanBeAGRPCCallWithTLSAndMetadata(t *testing.T) {
	t.Setenv("GRPC_TOKEN", "open-sesame")
	kv, _ := grpcNode(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Token") != "open-sesame" || r.Header.Get("Content-Type") != "application/grpc" ||
			r.URL.Path != "/kv.Store/Call" || r.TLS == nil {
			t.Errorf("the request for %s has %v", r.URL, r.Header)
		}
		grpcOK(encodedField(1, "w/1")+valueFive+encodedField(3, "n1")+"\x20\x07")(w, r)
	}, "8000", "8000, tls: true", "open", "secret(env:GRPC_TOKEN)")
	ctx := t.Context()
	if _, err := New(ctx, kv.spec); err != nil { // This reads the secret.
		t.Fatal(err)
	}
	if err := kv.system.form(ctx, kv.cluster, nil); err != nil {
		t.Error(err)
	}
	if status, err := kv.system.status(ctx, kv.cluster, "n1"); status.Role != "leader" || status.Term != 7 {
		t.Errorf("status: %+v, %v", status, err)
	}
	if reply, err := kv.watch(ctx, "w/", 6); reply.Revision != 7 {
		t.Errorf("watch: %+v, %v", reply, err)
	}
	for _, f := range []string{declared.Acquire, declared.Release} {
		if _, err := kv.PerformByName(ctx, declared.PlainLock, f, "lock", histories.Int(1)); err != nil {
			t.Errorf("%s: %v", f, err)
		}
	}
	answer, err := kv.Send(ctx, "show", "k", 0)
	if !answer.Found || string(answer.Data) != `{"key":"w/1","value":"5","leader_id":"n1","current_term":"7"}` {
		t.Errorf("read of an application: %s, %v", answer.Data, err)
	}
	var heal clusters.Action
	_, err = kv.system.faults()["slow"](ctx, kv.cluster, "n1", func(actions []clusters.Action) error {
		heal = actions[0]
		return nil
	})
	if err != nil || string(heal.Body) != framed(valueFive) || heal.URL != "https://n1-client:1/kv.Store/Call" ||
		http.Header(heal.Headers).Get("Content-Type") != "application/grpc" {
		t.Errorf("the host would heal with %+v: %v", heal, err)
	}
}

// reflecting serves one version of reflection, with one file in each answer, and answers calls with the value 5.
func reflecting(t *testing.T, version string) http.HandlerFunc {
	set, err := protofiles.Load("testdata", []string{"store.proto"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	file := func(name string) string {
		found, _ := set.Files.FindFileByPath(name)
		data, _ := proto.Marshal(protodesc.ToFileDescriptorProto(found))
		return encodedField(4, encodedField(1, string(data)))
	}
	responses := map[string]string{
		framed(encodedField(4, "kv.Store")):    file("store.proto"),
		framed(encodedField(3, "entry.proto")): file("entry.proto"),
		framed(encodedField(7, "*")):           encodedField(6, encodedField(1, encodedField(1, "kv.Store"))),
	}
	return func(w http.ResponseWriter, r *http.Request) {
		question, _ := io.ReadAll(r.Body)
		switch r.URL.Path {
		case "/grpc.reflection." + version + ".ServerReflection/ServerReflectionInfo":
			grpcOK(responses[string(question)])(w, r)
		case "/kv.Store/Call":
			grpcOK(valueFive)(w, r)
		default:
			grpcError("12", "unknown service")(w, r)
		}
	}
}

func TestReflectionIsAskedUntilANodeAnswers(t *testing.T) {
	for _, version := range []string{"v1", "v1alpha"} {
		var reflects atomic.Bool
		serve := reflecting(t, version)
		kv, _ := grpcNode(t, func(w http.ResponseWriter, r *http.Request) {
			if strings.Contains(r.URL.Path, "reflection") && !reflects.Load() {
				panic(http.ErrAbortHandler)
			}
			serve(w, r)
		}, "protos:", "#")
		if _, err := kv.Get(t.Context(), "k"); !errors.Is(err, histories.ErrNotSent) || kv.system.mistake() != nil {
			t.Errorf("%s: without the types, a call gives %v", version, err)
		}
		for _, isUp := range []bool{true, false} { // The second call needs no reflection.
			reflects.Store(isUp)
			if got, err := kv.Get(t.Context(), "k"); !got.Value.Equal(histories.Int(5)) {
				t.Errorf("%s: %v, %v", version, got, err)
			}
		}
	}
}

func TestACallThatDoesNotFitTheServerIsAMistakeOfTheFile(t *testing.T) {
	for want, c := range map[string]struct{ version, method string }{
		"no gRPC reflection":       {"none", "kv.Store/Call"},
		`did you mean "kv.Store"?`: {"v1", "kv.Stor/Call"},
		"is a streaming method":    {"v1", "kv.Store/Follow"},
		`unknown field "name"`:     {"v1", `kv.Store/Call, body: '{"name": 1}'`},
	} {
		kv, _ := grpcNode(t, reflecting(t, c.version), "protos:", "#", "kv.Store.Call", c.method)
		_, err := kv.Get(t.Context(), "k")
		if !errors.Is(err, declared.ErrUnfit) || !strings.Contains(err.Error(), want) || kv.system.mistake() == nil {
			t.Errorf("got %v, want a mistake with %q", err, want)
		}
	}
}

func TestMistakesInGRPCCallsAreFoundBeforeARun(t *testing.T) {
	for want, edit := range map[string][]string{
		"line 8: client.get.method: kv.Store/Follow is a streaming": {"Store.Call", "Store/Follow"},

		`did you mean "kv.Store/Call"?`: {"Store.Call", "Store/Cal"},
		"has no path":                   {"Store.Call", "Store/Call, path: /"},
		"has a code instead":            {"code: 404", "status: 404"},
		`did you mean "NOT_FOUND"?`:     {"404", "NOT_FOND"},
		"an HTTP answer has a status":   {"kv.Store.Call", "GET, path: /"},
		"line 5: protos: ":              {"store.proto", "missing.proto"},
	} {
		spec, err := grpcSpec(edit...)
		if err == nil {
			err = spec.Check(nil)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestARuleThatTrustsARelayedCodeGetsAWarning(t *testing.T) {
	for condition, want := range map[string]int{"UNAVAILABLE": 1, "UNAVAILABLE, match: busy": 0, "INVALID_ARGUMENT": 0} {
		spec, err := grpcSpec("UNAVAILABLE", condition)
		if err != nil {
			t.Fatal(err)
		}
		if warnings := spec.Warnings(); len(warnings) != want {
			t.Errorf("%s: %q", condition, warnings)
		}
	}
}
