package files

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/klauspost/compress/zstd"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

const written = `{:type :invoke, :f :write, :value "grün", :process 0}
{:type :ok, :f :write, :value "grün", :process 0}
`

func zipped(t *testing.T, text string) string {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := w.Write([]byte(text)); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	return b.String()
}

func zstandard(t *testing.T, text string) string {
	t.Helper()
	w, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = w.Close() }() // it has no output
	return string(w.EncodeAll([]byte(text), nil))
}

// wide returns a text in UTF-16.
func wide(text string, high, low int) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		two := [2]byte{}
		two[high], two[low] = byte(unit>>8), byte(unit)
		b = append(b, two[:]...)
	}
	return string(b)
}

func TestOneHistoryIsReadFromEachKindOfFile(t *testing.T) {
	const log = "2026-01-02 03:04:05,678{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:%\t:write\t\"grün\"\n"
	for name, text := range map[string]string{
		"EDN":                                  written,
		"a vector":                             "; a comment\n[" + written + "]",
		"gzip":                                 zipped(t, written),
		"zstd":                                 zstandard(t, written),
		"a byte-order mark":                    "\ufeff" + written,
		"gzip with a byte-order mark":          zipped(t, "\ufeff"+written),
		"UTF-16":                               wide("\ufeff"+written, 1, 0),
		"UTF-16, the high byte first":          wide("\ufeff"+written, 0, 1),
		"lines of Windows":                     strings.ReplaceAll(written, "\n", "\r\n"),
		"a log with a progress bar in Latin-1": "INFO  jepsen.db - 1%\r2% gr\xfcn\n" + strings.Replace(log, "%", "invoke", 1) + strings.Replace(log, "%", "ok", 1),
		"history.txt":                          "0\t:invoke\t:write\t\"grün\"\r\n0\t:ok\t:write\t\"grün\"\r\n",
		"jepsen.log":                           "2026-01-02 03:04:05,678{GMT}\tINFO\t[main] jepsen.core: ready\n" + strings.Replace(log, "%", "invoke", 1) + strings.Replace(log, "%", "ok", 1),
		"JSON":                                 ` [ {"type":"invoke","f":"write","value":"grün","process":0}, {"type":"ok","f":"write","value":"grün","process":0}]`,
		"lines of JSON":                        `{"type":"invoke","f":"write","value":"gr\u00fcn","process":0}` + "\n" + `{"process":0,"type":"ok","f":"write","value":"grün"}`,
		"a compressed history.jsonl": zipped(t, `{"capsize":"history","version":1}`+"\n"+
			`{"index":0,"time":0,"process":0,"type":"invoke","f":"write","value":"grün"}`+"\n"+`{"index":1,"time":0,"process":0,"type":"ok","f":"write","value":"grün"}`+"\n"),
		"Porcupine's events": `[{"ClientId":0,"Kind":false,"Value":{"f":"write","value":"grün"},"Id":0}, {"ClientId":0,"Kind":true,"Value":{"type":"ok","value":"grün"},"Id":0}]`,
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, "history.edn") // the name does not matter
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{path, dir} { // the directory looks like that of a Jepsen test
			var events []histories.Event
			report, err := new(Reader).Scan(path, func(e *histories.Event) error { events = append(events, *e); return nil })
			if err != nil || report.Truncated != "" || len(events) != 2 || events[1].Type != histories.OK || events[0].F != "write" || events[0].Value.String() != `"grün"` {
				t.Errorf("%s: %v %q: %+v", name, err, report.Truncated, events)
			}
		}
	}
}

func TestOtherFilesAreRejectedWithTheReason(t *testing.T) {
	for text, says := range map[string]string{
		"\x7fELF\x02\x01\x01\x00\x00\x00":                                    "binary",
		wide(written, 1, 0):                                                  "UTF-16 without a byte order mark",
		written + "; a comment\r" + written:                                  "line 3 has a carriage return",
		written + strings.Repeat(" ", 1<<17) + "\"\xfc\"\n":                  "line 3 is not in UTF-8",
		"0\t:invoke\t:read\tnil\n0\t:ok\t:read\t1\r1\t:invoke\t:read\tnil\n": "line 2 has a carriage return",
		zipped(t, written)[:40]:                                              "unexpected EOF",
		`{"type":"invoke","f":"write","process":0,"value":oops}` + "\n":      `"oops" is no value of JSON`,
		"0\t:invoke\t:read\tnil\n0\t:okay\t:read\t1\n":                       "line 2: :type :okay",
		"0\t:invoke\t:read\tnil\n0\t:ok\t:read\t[1 2\n":                      "line 2",
		"0\t:invoke\t:read\tnil\nx\t:invoke\t:write\t1\n":                    "line 2: :process x",
		written + "hello":                                                    "line 3: symbol where an operation should be",
		`[{"type":"began","process":0}]`:                                     `line 1: :type "began"`,
	} {
		path := filepath.Join(t.TempDir(), "history")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := new(Reader).Scan(path, func(*histories.Event) error { return nil }); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%.20q: %v, want %q", text, err, says)
		}
	}
	if _, err := new(Reader).Scan(t.TempDir(), nil); err == nil || !strings.Contains(err.Error(), "history.edn") || IsStore(t.TempDir()) {
		t.Error(err)
	}
}

func TestAFileIsRefusedIfAPartOfAnEventOrOfItsEventsWouldBeIgnored(t *testing.T) {
	const (
		text   = "1\t:invoke\t:read\tnil\n1\t:ok\t:read\tnil\n"
		logged = "INFO  jepsen.util - 1\t:invoke\t:read\tnil\nINFO  jepsen.util - 1\t:ok\t:read\tnil\n"
		own    = `{"capsize":"history","version":1}` + "\n" + `{"index":0,"time":0,"process":0,"type":"invoke","f":"write",`
		mixed  = "the file has events both as plain text and as maps"
	)
	var many strings.Builder
	for i := range 100 {
		fmt.Fprintf(&many, "%d 1 ", i)
	}
	withNote := func(note string) string { return "{:type :invoke, :process 0, :f :read, :note " + note + "}" }
	for content, says := range map[string]string{
		text + written: "line 3: " + mixed,
		text + `{"process":2,"type":"invoke","f":"read"}`:                      "line 3: " + mixed,
		"; a comment\n" + written + text:                                       "line 4: " + mixed,
		text + "\t:invoke\t:read\tnil\n\t:ok\t:read\t7\n":                      "line 3: an event has no process",
		text + ":nemesis\t:info\t:start\tnil\n":                                "",
		text + "a remark about {:type :ok}\n":                                  "",
		text + "Analysis invalid!\n" + written:                                 "",
		logged + written:                                                       "",
		written + "{:type :invoke, :process 0, :f :write, :value 1, :value 2}": "line 3: a map has the key :value twice",
		`{"process":0,"type":"invoke","f":"read","type":"info"}`:               "line 1: a map has the key :type twice",
		`[{"ClientId":0,"Input":{"Op":"put","Value":1,"Value":2}}]`:            "the key :Value twice",
		own + `"value":1,"value":2}` + "\n":                                    "so one of its values would be ignored",
		own + `"value":1,"note":2}` + "\n":                                     "",
		withNote("{1 0, 1 0}"):                                                 "the key 1 twice",
		withNote("{" + many.String() + "7 2}"):                                 "the key 7 twice",
		withNote("{" + many.String() + "[1] 0, [2] 0}"):                        "",
		withNote(`{:abc 0, :axc 0, "abc" 0, [1] 0, [2] 0}`):                    "",
	} {
		path := filepath.Join(t.TempDir(), "history")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := new(Reader).Scan(path, func(*histories.Event) error { return nil })
		if (err == nil) != (says == "") || err != nil && !strings.Contains(err.Error(), says) {
			t.Errorf("%.200q: %v, want %q", content, err, says)
		}
	}
}

// Each text is compressed once and repeated as members of one file, which expands to 4 GiB.
func TestInputBeyondTheLimitsIsRefusedInEveryFormat(t *testing.T) {
	testenv.Slow(t)
	const header, expands = `{"capsize":"history","version":1}` + "\n", "times its size"
	for name, c := range map[string]struct{ first, repeated, says string }{
		"empty lines":             {header, "\n", expands},
		"a line":                  {header + `{"f":"`, "a", "longer than 16 MiB"},
		"spaces in EDN":           {written, " ", expands},
		"operations in EDN":       {"", written, expands},
		"elements in EDN":         {"{:value [", "1 ", "elements, which is the limit"},
		"nesting in EDN":          {"{:value ", "[", "nested"},
		"a string in JSON":        {`{"type":"`, "a", "longer than 16 MiB"},
		"a line of a log":         {"0\t:invoke\t:write\t", "a", "longer than 16 MiB"},
		"nesting for Porcupine":   {`[{"ClientId":0,"Input":`, "[", "nested"},
		"a string for Porcupine":  {`[{"ClientId":0,"Input":"`, "a", "longer than 16 MiB"},
		"operations of Porcupine": {"", `{"Input":{"Op":"get"},"Call":1,"Return":2}`, expands},
	} {
		member := zipped(t, strings.Repeat(c.repeated, 4<<20/len(c.repeated)))
		path := filepath.Join(t.TempDir(), "history.gz")
		if err := os.WriteFile(path, []byte(zipped(t, c.first)+strings.Repeat(member, 1024)), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := new(Reader).Scan(path, func(*histories.Event) error { return nil }); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %.200v, want %q", name, err, c.says)
		}
	}
}

func TestAHistoryOfEtcdNeedsAllClients(t *testing.T) {
	const read = `{"ClientId":%d,"Input":{"Type":"range","Range":{"Start":"a"}},"Call":1,"Output":{},"Return":2}`
	dir, ignore := t.TempDir(), func(*histories.Event) error { return nil }
	for clients, name := range []string{"client-1", "client-2"} {
		path := filepath.Join(dir, name, "operations.json")
		text := fmt.Sprintf(read, 0) + fmt.Sprintf(read, clients)
		if err := errors.Join(os.Mkdir(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
		if _, err := new(Reader).Scan(dir, ignore); err != nil {
			t.Errorf("the directory with %s: %v", name, err)
		}
		if _, err := new(Reader).Scan(path, ignore); err == nil || !strings.Contains(err.Error(), "one client") {
			t.Errorf("%s alone: %v", name, err)
		}
	}
}
