package protofiles

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

const (
	header = "// A comment with a {.\nsyntax = \"proto3\";\npackage kv;\n"
	store  = header + "message Key { string key = 1; }\nservice Store { rpc Get(Key) returns (Key); }\n"

	describedService = `service {name: "Store" method {name: "Get" input_type: ".kv.Key" output_type: ".kv.Key"}}`
	describedStore   = `file {name: "a.proto" package: "kv" message_type {name: "Key"} ` + describedService + "}"
)

type texts = map[string]string

// load writes files, and loads those whose base names begin with "a".
func load(t *testing.T, files texts) (*Set, error) {
	t.Helper()
	dir := t.TempDir()
	var listed []string
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(filepath.Base(name), "a") {
			listed = append(listed, name)
		}
	}
	set, err := Load(dir, listed, []string{"vendor"})
	if err != nil {
		return nil, err
	}
	for _, method := range set.Methods() {
		if err := CheckComplete(method.Input(), method.Output()); err != nil {
			return nil, err
		}
	}
	return set, nil
}

func binarySet(t testing.TB, text string) string {
	t.Helper()
	var set descriptorpb.FileDescriptorSet
	if err := prototext.Unmarshal([]byte(text), &set); err != nil {
		t.Fatal(err)
	}
	data, err := proto.Marshal(&set)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestAnAPIIsReadAsRepositoriesHaveIt(t *testing.T) {
	for name, files := range map[string]texts{
		"from Windows":     {"a.PROTO": "\ufeff" + strings.ReplaceAll(store, "\n", "\r\n")},
		"Latin-1":          {"a.proto": "// caf\xe9\n" + store},
		"an edition":       {"a.proto": strings.Replace(store, `syntax = "proto3"`, `edition = "2023"`, 1)},
		"a descriptor set": {"a.protoset": binarySet(t, describedStore)},
		"an import path":   {"a.proto": header + `import "x/b.proto";`, "vendor/x/b.proto": store},
		"a file that is listed and imported": {
			"proto/v1/a.proto": header + `import "v1/a2.proto";`, "proto/v1/a2.proto": store,
		},
		"missing options, and a type that contains itself": {"a.proto": header + `
			import "google/api/annotations.proto";
			import "google/protobuf/empty.proto";
			message Key { Key Key = 1 [(gogoproto.nullable) = false, json_name = "k"]; }
			service Store { rpc Get(Key) returns (google.protobuf.Empty) { option (google.api.http) = {get: "/"}; } }`},
	} {
		set, err := load(t, files)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		methods := set.Methods()
		if len(methods) != 1 || MethodName(methods[0]) != "kv.Store/Get" || len(set.Paths) != len(files) {
			t.Errorf("%s: got the methods %v from %v", name, methods, set.Paths)
		}
	}
}

func TestMalformedHugeAndCyclicFilesAreRefused(t *testing.T) {
	var imports strings.Builder
	for i := range 2 * MaxFiles {
		fmt.Fprintf(&imports, "import \"%d.proto\";\n", i)
	}
	nested := strings.Repeat(`nested_type {name: "M" `, MaxDepth) + strings.Repeat("}", MaxDepth)
	for want, files := range map[string]texts{
		"a.proto:4:9: syntax error":               {"a.proto": header + "message {"},
		"expecting ';'":                           {"a.proto": "message M { extensions 1 to 2 [(y) = 2] optional int32 x = 3; }"},
		"unknown type Other":                      {"a.proto": header + "message M { Other o = 1; }"},
		"lack their directory: b.proto":           {"a.proto": header + `import "b.proto"; message M { Other o = 1; }`},
		"a.proto imports a.proto":                 {"a.proto": `import "a.proto";`},
		"a.proto imports b.proto imports a.proto": {"a.proto": `import "b.proto";`, "b.proto": `import "a.proto";`},
		"b is not a regular file":                 {"a.proto": `import "b";`, "b/c": ""},
		"larger than 4 MiB":                       {"a.proto": strings.Repeat(" ", MaxBytes+1)},
		"more than 1000 files":                    {"a.proto": imports.String()},
		"100 levels of brackets":                  {"a.proto": "option (x) = " + strings.Repeat("{a:", 10_000)},
		"UTF-16":                                  {"a.proto": "s\x00"},
		"carriage return":                         {"a.proto": strings.ReplaceAll(store, "\n", "\r")},
		"is compressed":                           {"a.pb.gz": "\x1f\x8b\x08"},
		"not a binary descriptor set":             {"a.pb": binarySet(t, describedStore)[:20]},
		"it describes no file":                    {"a.pb": ""},
		"recursion depth":                         {"a.pb": binarySet(t, "file {message_type {"+nested+"}}")},
		"two different files":                     {"a.pb": binarySet(t, describedStore+` file {name: "a.proto"}`)},
		"the type kv.Key is missing":              {"a.pb": binarySet(t, `file {name: "a" `+describedService+"}")},
		"import cycle": {
			"a.pb": binarySet(t, `file {name: "a" dependency: "b"} file {name: "b" dependency: "a"}`),
		},
	} {
		if _, err := load(t, files); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func FuzzLoad(f *testing.F) {
	f.Add(store)
	f.Add(binarySet(f, describedStore))
	f.Fuzz(func(t *testing.T, text string) {
		for _, name := range []string{"a.proto", "a.pb"} {
			if set, err := load(t, texts{name: text}); err == nil && len(set.Paths) == 0 {
				t.Errorf("%s was accepted without being read", name)
			}
		}
	})
}
