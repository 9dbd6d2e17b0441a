package draft

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// storeWith returns a file with a store. The arguments are added to its service, its messages and its top.
func storeWith(methods, read, answer, rest string) string {
	return "\n== kv.proto\nsyntax = \"proto3\"; " + rest + `
service KV { rpc Get(Read) returns (Reply); rpc Put(Write) returns (Reply); ` + methods + `}
message Read { string key = 1; ` + read + `}
message Write { string key = 1; string value = 2; }
message Reply { string value = 1; ` + answer + "}\n"
}

// nodesWith returns a compose file with three nodes that have these keys, and further services.
func nodesWith(keys, others string) string {
	return "\n== compose.yaml\nservices:\n  s1: &node {volumes: [/data], " + keys + "}\n  s2: *node\n  s3: *node\n" + others
}

const (
	linked  = "image: kv, environment: {PEERS: 's1:70,s2:70,s3:70'}, ports: [80]"
	built   = "build: ., environment: {PEERS: 's1:70,s2:70,s3:70'}, ports: [80]"
	program = "\npackage main\nfunc main() {}\n"
	module  = "\n== go.mod\n== cmd/kv/main.go" + program
	twoDirs = "== a/t.proto\nmessage T {}\n== b/t.proto\nmessage T {}"
)

// choice has a repository, a pattern that its draft must have, and perhaps one that they must not have.
type choice struct{ archive, want, not string }

func testChoices(t *testing.T, choices map[string]choice) {
	t.Helper()
	for name, c := range choices {
		drafted, err := draftOf(t, c.archive)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		text := commentOrBlank.ReplaceAllString(drafted.Text, "") +
			strings.Join(append(guessesOf(drafted), drafted.Notes...), "\n") +
			strings.Join(commentOrBlank.FindAllString(drafted.Text, -1), "")
		if !regexp.MustCompile(c.want).MatchString(text) || c.not != "" && regexp.MustCompile(c.not).MatchString(text) {
			t.Errorf("%s: want %q and not %q in\n%s", name, c.want, c.not, text)
		}
	}
}

func TestTheNodesAreWrittenOnlyIfTheyHaveOneReading(t *testing.T) {
	store := storeWith("", "", "", "")
	testChoices(t, map[string]choice{
		"nothing is open": {nodesWith(linked, "") + store, `method: KV/Get`, "FILL-IN"},
		"two compose files": {
			nodesWith(linked, "") + strings.Replace(nodesWith(linked, ""), "compose", "compose.chaos", 1),
			`confirm-compose-file: .*compose.yaml has.*compose.chaos.yaml`, "confirm-services",
		},
		"a second group":   {nodesWith(linked, "  m1: {image: m}\n  m2: {image: m}"), `confirm-services: .*m1 and m2`, ""},
		"a single service": {"== compose.yaml\nservices: {kv: {build: .}}", `confirm-services: .*one service`, ""},
		"a lone server": {
			nodesWith(linked, "  alone: {image: kv, environment: {PEERS: ''}}"), `come from s1, s2 and s3 in`, "confirm-",
		},
		"hosts that wait": {nodesWith("image: debian, command: sleep infinity", ""), `start: \[FILL-IN`, "args:"},
		"two programs":    {module + "== cmd/router/main.go" + program, `package: FILL-IN\(./cmd/kv or ./cmd/router\)`, ""},
		"a client and a plugin": {
			module + "== cmd/client/main.go" + program + "== plugin/p.go\npackage main", "package: ./cmd/kv\n", "",
		},
		"the image names the program": {
			nodesWith(built, "") + module + "== cmd/router/main.go" + program + store +
				"== Dockerfile\nFROM go\nRUN go build ./cmd/router/...\nENTRYPOINT [\"/router\", \"a b\"]\nCMD [\"-v\"]",
			`package: ./cmd/router\s+start:\s+- /router\s+- 'a b'\s+- -v`, "",
		},
		"a script starts the program": {
			nodesWith(built, "") + module + "== Dockerfile\nFROM go\nCMD ./run.sh", `package: FILL-IN\(./cmd/kv once`, "",
		},
		"an advertised port": {
			nodesWith("image: kv, environment: {ADVERTISE: ':70'}, ports: [80]", ""), `peer: {number: 70, peer: true}`, "",
		},
		"a node that joins later": {
			nodesWith(linked, "  s4: {image: kv, environment: {PEERS: ''}}"), `cluster-sizes: \[FILL-IN\(4 if`, "",
		},
		"peers that only the program knows": {
			"== compose.yaml\nservices: {a1: {image: a, command: -p 81}, a2: {image: a, command: -p 82}}",
			`client: {number: FILL-IN\(81 once`, "",
		},
		"an ID that no peer lists": {
			"== compose.yaml\nservices: {a1: {image: a, command: -p a2:70 -i a1}, a2: {image: a, command: -p a1:70 -i a2}}",
			`assume-names: .*accepts the names n1`, "",
		},
		"names without a number in a list": {
			"== compose.yaml\nservices: {kv-a: &n {image: a, environment: {ALL: 'kv-a,kv-b,kv-c'}}, kv-b: *n, kv-c: *n}",
			`ALL: '{{range .Peers}}{{.Node}}{{.Comma}}{{end}}'`, "remains in",
		},
		"a name that may be an ordinary word": {
			"== compose.yaml\nservices: {red: &n {image: a, environment: {FIRST: red}}, blue: *n, green: *n}",
			`assume-service-in-first: .*remains in FIRST`, "",
		},
		"two ports": {nodesWith("image: kv, ports: [80, 81]", ""), `number: FILL-IN\(80 or 81;`, ""},
		"a port for HTTP beside gRPC": {
			nodesWith("image: kv, environment: {HTTP_PORT: 80, GRPC_PORT: 90}, ports: [80, 90]", "") + store,
			`client: {number: FILL-IN\(90 or 80;`, "",
		},
		"a port that only the peers name": {
			"== compose.yaml\nservices: {a1: {image: a, command: -j a2:82}, a2: {image: a, command: -j a1:81}}",
			`number: FILL-IN\(81 once`, "",
		},
		"a port that no peer dials": {nodesWith("image: kv, ports: [80]", ""), `assume-ports: `, ""},
		"a number that may be no port": {
			nodesWith(`image: kv, ports: [80], environment: {JSON: '{"size":128}'}`, ""), `client: {number: 80`, "number: 128",
		},
		"a volume beside the data": {
			nodesWith("image: kv, environment: {WAL_DIR: /wal}", ""), `data: FILL-IN\(/wal or /data\)`, "",
		},
		"a server that may ignore its volume and its settings": {
			nodesWith(linked, "") + "== src/demo/Main.hs\nlisten s",
			`(?s)data: /data\n.*assume-ports: .*assume-data: .*/data.*assume-settings: `, "",
		},
		"an image that the repository builds": {
			nodesWith(built, "") + "== Dockerfile\nFROM kv", `(?s)assume-build: .*assume-data: `, "",
		},
		"a server beside a foreign image": {
			nodesWith(linked+", command: -v", "") + module + "var _ net.Conn", `package: FILL-IN`, "",
		},
		"a volume with the data": {nodesWith("image: kv, environment: {WAL_DIR: /data/wal}", ""), "data: /data\n", ""},
		"an image without the program": {
			nodesWith(built, "") + module + "== Dockerfile\nFROM python\nCMD [\"/kv.py\"]", `package: FILL-IN`, "",
		},
		"a program for a demonstration": {module + "== demo/main.go" + program, `\(./cmd/kv or ./demo\)`, ""},
		"another language":              {store + "== server.py\nimport grpc", `(?s)ports: 'FILL-IN.*every node`, ""},
		"a library that is not used": {
			"== go.mod\ngithub.com/hashicorp/raft v1 // indirect\n== m.go" + program, "", "one-a",
		},
		"unchanged names": {"== compose.yaml\nservices: {n1: {image: a, command: -i n1}, n2: {image: a, command: -i n2}}", "Node", "-names"},
		"loose programs":  {module + "== cmd/kv/other.go" + program + "== b/main.go" + program, "package: ./b\n", ""},
		"flags and routes": {
			module + "var a = flag.String(\"addr\", \":80\", `the \"address\"\nto bind`)\nhttp.Handle(\"GET /k/{key}\", nil)",
			`(?s)share a port.*--addr: ":80".*routes GET /k/{key}`, "",
		},
		"an unused Dockerfile": {nodesWith(linked, "") + "== Dockerfile\nFROM a", "data:", "Dockerfile"},
	})
}

func TestTheRequestsAreWrittenOnlyIfTheyHaveOneReading(t *testing.T) {
	testChoices(t, map[string]choice{
		"two reads":    {storeWith("rpc StrongGet(Read) returns (Reply);", "", "", ""), `\(KV/StrongGet or KV/Get\)`, ""},
		"a stale read": {storeWith("rpc GetStale(Read) returns (Reply);", "", "", ""), `method: KV/Get\n`, ""},
		"half a store": {storeWith("", "", "", "service A { rpc Get(Read) returns (Reply); }"), `method: KV/Get\n`, "d: .*A/Get"},
		"a strict level": {
			storeWith("", "Level how = 2;", "", "enum Level { ANY = 0; STRONG = 1; }"), `"how": "STRONG"`, "body: .*FILL-IN",
		},
		"unknown levels": {
			storeWith("", "L level = 2;", "", "enum L { ONE = 0; ALL = 1; }"), `"level": FILL-IN\("ONE" or "ALL"\)`, "",
		},
		"a bare value": {
			strings.Replace(storeWith("", "", "", `import "google/protobuf/wrappers.proto";`), "(Reply)",
				"(google.protobuf.StringValue)", 1),
			`means: ok, value: body`, "",
		},
		"a code beside a text": {
			storeWith("", "", "C code = 2; string error = 3;", "enum C { OK = 0; NO_KEY = 1; }"),
			`Answer.code\)+}}', means: not-found`, "",
		},
		"a server without gRPC": {storeWith("", "", "", "") + "== app.py\n@app.get('/kv')", "assume-protos", ""},
		"a table":               {storeWith("", "string table = 2;", "", ""), `"table": FILL-IN`, ""},
		"an error message": {
			storeWith("", "", "E error = 2;", "message E { int32 n = 1; }"), `(?s)<nil>.*put:.*<nil>`, "",
		},
		"a numeric code": {
			storeWith("", "", "S status = 2;", "message S { int32 code = 1; }"), `status.code "FILL-IN`, "",
		},
		"a flag of success": {storeWith("", "", "bool ok = 2; bool found = 3;", ""), `Answer.ok}}', means: FILL-IN`, ""},
		"only a leader":     {storeWith("", "", "string leader = 2;", ""), `assume-answers: .*apart by leader`, ""},
		"an unset field":    {storeWith("", "int32 version = 2;", "", ""), `assume-bodies: .*about version`, ""},
		"only a stale read": {
			strings.Replace(storeWith("", "", "", ""), "Get(", "GetLocal(", 1), `confirm-consistency: .*GetLocal`, "",
		},
		"a value with another name": {
			strings.Replace(storeWith("rpc QuickGet(Read) returns (Reply);", "", "bool is_leader = 2;", ""), "value = 1", "text = 1", 1),
			`(?s)\(KV/Get or KV/QuickGet\).*not .Answer.is_leader.*value: FILL-IN\(text if`, "  changes:",
		},
		"reads of an application": {
			"== a.proto\nsyntax = \"proto3\"; message M { string id = 1; } service A { rpc BatchGetJobs(M) returns (M);" +
				"rpc GetOrCreate(M) returns (M); rpc MarkRead(M) returns (M); rpc Listen(M) returns (M); }",
			`reads of docs/application.md are A/BatchGetJobs\n`, "",
		},
		"a server with sockets": {storeWith("", "", "", "") + "== kv.cc\nbind(s);", "assume-protos", ""},
		"one method with an enum": {
			"== kv.proto\nsyntax = \"proto3\"; service KV { rpc Do(C) returns (C); } enum Op { NONE = 0; READ = 1; SET = 2; }" +
				"message C { Op op = 1; string key = 2; string value = 3; }",
			`(?s)get:.*"op": "READ".*put:.*"op": "SET"`, `"op": FILL-IN`,
		},
		"one method for all commands": {
			"== kv.proto\nsyntax = \"proto3\"; service KV { rpc Do(C) returns (C); }\n" +
				"message C { string op = 1; string key = 2; string value = 3; }",
			`(?s)get:\s+method: KV/Do.*"op": FILL-IN.*put:\s+method: KV/Do`, "",
		},
	})
}

func TestFilesAreReadAsTheirToolsReadThem(t *testing.T) {
	variable := nodesWith("image: kv, environment: {A: '${A}'}", "")
	importing := storeWith("", "T t = 2;", "", `import "t.proto";`)
	testChoices(t, map[string]choice{
		"a port for UDP": {nodesWith("image: kv, ports: [80, 53/udp]", ""), `not used: the port 53/udp`, "number: 53"},
		"an empty placeholder": {
			nodesWith("image: kv, environment: {A: '${TOKEN}', B: '${B:-b}'}", "") + "== .env.example\nTOKEN=\nB=",
			`A: 'FILL-IN.*\s+B: b\n`, "",
		},
		"a directory with variables": {
			nodesWith(built, "") + "== Dockerfile\nFROM golang:1\nENV APP=kv\nWORKDIR $GOPATH/a\n" +
				"WORKDIR $GOPATH/src/${APP}\nVOLUME /other",
			`begins at /go/src/kv\n`, "",
		},
		"a directory with a variable of the image": {
			nodesWith(built, "") + "== Dockerfile\nFROM base\nWORKDIR $HOME/a\nWORKDIR b\nVOLUME /other", "data:", "begins at",
		},
		"the address of another service": {
			nodesWith("image: kv, environment: {PEERS: 's1:70,s2:70,s3:70,arbiter:70'}", "  arbiter: {image: other}\n"),
			`(?s)confirm-without-arbiter.*never-lead`, "",
		},
		"an empty value":   {variable + "== .env\nA=", `A: ''`, ""},
		"lines of Windows": {variable + "== .env\n# note\r\nA=a\r\nB=b", `A: a\n`, ""},
		"an override file": {
			variable + "== compose.override.yml\nservices: {s1: &n {image: new}, s2: *n, s3: *n}", `image: new`, "",
		},
		"an import in two places": {importing + twoDirs, `proto-paths: \[FILL-IN\(a or b\)\]`, ""},
		"a buf workspace":         {importing + twoDirs + "\n== buf.yaml\nmodules: [{path: b}]", `proto-paths: \[b\]`, ""},
		"a broken buf workspace": {
			importing + twoDirs + "\n== buf.yaml\nmodules: [", `(?s)FILL-IN\(a or b\).*buf.yaml is left out`, "",
		},
		"an old buf workspace": {importing + twoDirs + "\n== buf.work.yaml\ndirectories: [a]", `proto-paths: \[a\]`, ""},
	})
}

func TestADraftMarksThePortsWithTLSAndAsksAboutCertificates(t *testing.T) {
	with := func(variables string) string {
		return nodesWith("image: kv, ports: [80], environment: {"+variables+"}", "")
	}
	const peers = "PEERS: 's1:70,s2:70,s3:70', "
	testChoices(t, map[string]choice{
		"secure peers": {
			with("PEERS: 'https://s1:70,https://s2:70,https://s3:70'"),
			`(?s)client: {number: 80}.*peer: {number: 70, peer: true, tls: true}.*assume-tls: `, "",
		},
		"a secure port for clients": {
			with(peers + "LISTEN: 'https://0.0.0.0:80'"), `client: {number: 80, tls: true}\s+peer: {number: 70, peer: true}`, "",
		},
		"only a certificate": {with(peers + "CERT_FILE: /etc/kv"), `assume-tls: `, "tls: true}"},
		"TLS is off":         {with(peers + "TLS_ENABLED: 'false'"), "", "assume-tls|tls: true"},
		"another server":     {with(peers + "BACKUP: 'https://backup.test:80'"), "", "assume-tls|tls: true"},
	})
}

func TestClientsDoNotCallTheMethodsOfPeers(t *testing.T) {
	with := func(name, request, answer string) string {
		return "== a.proto\nsyntax = \"proto3\"; service A { rpc Post(Text) returns (Text); rpc " + name +
			"(In) returns (Out); }\nmessage Text { string text = 1; } message In {" + request + "} message Out {" + answer + "}"
	}
	const onlyPost, both = "method: A/Post", "method: A/Other"
	testChoices(t, map[string]choice{
		"only a term":    {with("Other", "uint32 group_id = 1; uint64 senderTerm = 2;", "bool ack = 1;"), onlyPost, both},
		"only an index":  {with("Other", "string node = 1;", "uint64 commit_index = 1;"), onlyPost, both},
		"an append":      {with("Other", "uint64 prev_log_index = 1; bytes data = 2;", ""), onlyPost, both},
		"a telling name": {with("ForwardPost", "string text = 1;", ""), onlyPost, "method: A/Forward"},
		"a search":       {with("Other", "string term = 1;", "bool found = 1;"), both, ""},
		"a loan":         {with("Other", "int32 term = 1; int64 amount = 2;", ""), both, ""},
		"a counter":      {with("Other", "uint32 group_id = 1;", "int64 value = 1; uint64 term = 2;"), both, ""},
	})
}

func TestALargeServerGetsAShortDraft(t *testing.T) {
	var flags, methods string
	for i := range 60 {
		flags += fmt.Sprintf(" --option-%d value", i)
		methods += fmt.Sprintf("rpc AddItem%d(M) returns (M); rpc GetItem%[1]d(M) returns (M);", i)
	}
	drafted, err := draftOf(t, nodesWith(built+", command: 'serve"+flags+"'", "")+module+"== Dockerfile\nFROM scratch\n"+
		"== a.proto\nsyntax = \"proto3\"; message M { string id = 1; string error = 2; } service A {"+methods+"}")
	if err != nil {
		t.Fatal(err)
	}
	if lines := strings.Count(drafted.Text, "\n"); lines > maxLines || !strings.Contains(drafted.Text, "--option-59, value]") {
		t.Errorf("the draft has %d lines:\n%s", lines, drafted.Text)
	}
}
