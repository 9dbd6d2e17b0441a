package cli

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/protofiles"
	"github.com/capsize-raft/capsize/internal/commands/draft/compose"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/histories/files"
	"github.com/capsize-raft/capsize/internal/histories/reading"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// savedForm is a file as somebody might save it.
type savedForm struct {
	name, data string
	// cause is a part of the error with which a reader may refuse the form. It is empty if all readers must accept it.
	cause string
}

func savedForms(t *testing.T, text string) []savedForm {
	t.Helper()
	in := func(e encoding.Encoding) string {
		data, err := encoding.ReplaceUnsupported(e.NewEncoder()).String(text)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	var zipped bytes.Buffer
	zipper := gzip.NewWriter(&zipped)
	_, err := zipper.Write([]byte(text))
	if err = errors.Join(err, zipper.Close()); err != nil {
		t.Fatal(err)
	}
	wide := in(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM))
	first, rest, _ := strings.Cut(text, "\n")
	return []savedForm{
		{"a byte order mark", "\ufeff" + text, ""},
		{"CRLF", strings.ReplaceAll(text, "\n", "\r\n"), ""},
		{"UTF-16LE", wide, ""},
		{"UTF-16BE", in(unicode.UTF16(unicode.BigEndian, unicode.UseBOM)), ""},
		{"CR", strings.ReplaceAll(text, "\n", "\r"), "carriage return"},
		{"one CR", first + "\r" + rest, "carriage return"},
		{"UTF-16 without a mark", wide[2:], "zero bytes"},
		{"damaged UTF-16", strings.ReplaceAll(wide, "\xfc\x00", "\x00\xd8"), "damaged character"},
		{"UTF-32", in(utf32.UTF32(utf32.LittleEndian, utf32.UseBOM)), "zero bytes"},
		{"Latin-1", in(charmap.ISO8859_1), "not in UTF-8"},
		{"gzip", zipped.String(), "compressed"},
		{"zstd", string(zstd.EncodeTo(nil, []byte(text))), "compressed"},
	}
}

func TestEachFormOfAFileIsReadLikeTheCleanOneOrRefusedWithTheCause(t *testing.T) {
	system, err := os.ReadFile("../docs/examples/raft/raft.yaml")
	if err != nil {
		t.Fatal(err)
	}
	history := func(path string) (any, error) {
		var events []byte
		_, err := new(files.Reader).Scan(path, func(e *histories.Event) error {
			events = e.AppendJSON(events)
			return nil
		})
		return string(events), err
	}
	services := func(path string) (any, error) {
		project, err := compose.Load(filepath.Join(filepath.Dir(path), "compose.yaml"))
		if err != nil {
			return nil, err
		}
		return project.Services, nil
	}
	// both returns the line of an invocation and the line of its result.
	both := func(line string) string { return fmt.Sprintf(line+"\n", "invoke", 0) + fmt.Sprintf(line+"\n", "ok", 1) }
	const project = "# grün\nservices:\n  a: {image: kv, environment: {A: 'grün ${A}'}}\n"
	for name, c := range map[string]struct {
		text string
		read func(path string) (any, error)
	}{
		"history.edn":  {"; note\n" + both(`{:type :%s, :time %d, :process 0, :f :write, :value "grün"}`), history},
		"history.json": {both(`{"type":"%s","time":%d,"process":0,"f":"write","value":"grün"}`), history},
		"history.txt":  {"0\t:invoke\t:write\t\"grün\"\n0\t:ok\t:write\t\"grün\"\n", history},
		"jepsen.log":   {both("INFO [%[2]d] jepsen.util - 0\t:%[1]s\t:write\t\"grün\""), history},
		"history.jsonl": {`{"capsize":"history","version":1}` + "\n" +
			both(`{"index":%[2]d,"time":0,"process":0,"type":"%[1]s","f":"write","value":"grün"}`), history},
		"porcupine.json": {"[\n" + `{"ClientId":0,"Input":{"Op":"put","Value":"grün"},"Call":1,"Return":2}]`, history},
		"plan.yaml":      {"# note\nlog-pattern: grün\n", func(path string) (any, error) { return rundir.LoadPlan(path) }},
		"system.yaml": {"# note\nenv: {A: grün}\n" + string(system), func(path string) (any, error) {
			spec, err := command.Load(path)
			if err != nil {
				return nil, err
			}
			return spec.Env, nil
		}},
		"schedule.yaml": {"# grün\nsteps:\n- {fault: kill, at: 1s}\n", func(path string) (any, error) {
			return schedule.Load(path)
		}},
		"matrix.yaml": {"# grün\ntests:\n- systems: [raftnode]\n", func(path string) (any, error) {
			m, err := nightly.Load(path)
			if err != nil {
				return nil, err
			}
			return m.Tests[0].Systems[0].Value, nil
		}},
		"known.yaml": {"# note\n- {kind: crash, match: grün}\n", func(path string) (any, error) {
			p := harness.Plan{Known: plans.KnownFindings{path}}
			err := harness.ReadKnownFiles(&p, "")
			return p.Known, err
		}},
		"mapping.yaml": {"# note\noperations: {grün: read}\n", func(path string) (any, error) {
			data, _ := os.ReadFile(path) // The test has just written it.
			return reading.ParseMapping(bytes.NewReader(data))
		}},
		"compose.yaml": {project, services},
		".env":         {"# note\nA=grün\n", services},
		"kv.proto": {"// grün\nsyntax = 'proto3';\nmessage M {}\nservice KV { rpc Get(M) returns (M); }\n",
			func(path string) (any, error) {
				set, err := protofiles.Load("", []string{path}, nil)
				if err != nil {
					return nil, err
				}
				return len(set.Methods()), nil
			}},
	} {
		dir := t.TempDir()
		read := func(data string) (any, error) {
			path := filepath.Join(dir, name)
			err := os.WriteFile(filepath.Join(dir, "compose.yaml"), []byte(project), 0o600)
			if err = errors.Join(err, os.WriteFile(path, []byte(data), 0o600)); err != nil {
				t.Fatal(err)
			}
			return c.read(path)
		}
		want, err := read(c.text)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for _, form := range savedForms(t, c.text) {
			got, err := read(form.data)
			if err == nil && !reflect.DeepEqual(got, want) {
				t.Errorf("%s with %s is read as %v, want %v", name, form.name, got, want)
			}
			if err != nil && (form.cause == "" || !strings.Contains(err.Error(), form.cause)) {
				t.Errorf("%s with %s: %v, want the cause %q", name, form.name, err, form.cause)
			}
		}
	}
}
