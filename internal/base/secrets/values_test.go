package secrets

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/capsize-raft/capsize/internal/base/compression"
)

// escapeAbove returns a spelling that writes each character beyond ASCII in a format, and quotes as JSON does.
func escapeAbove(format func(r rune) string) func(string) string {
	return func(text string) string {
		var spelt strings.Builder
		for _, r := range text {
			switch {
			case r == '"' || r == '\\':
				spelt.WriteString(`\` + string(r))
			case r > '~' || r < ' ':
				spelt.WriteString(format(r))
			default:
				spelt.WriteRune(r)
			}
		}
		return spelt.String()
	}
}

func inUTF16(format string) func(rune) string {
	return func(r rune) (spelt string) {
		for _, unit := range utf16.AppendRune(nil, r) {
			spelt += fmt.Sprintf(format, unit)
		}
		return spelt
	}
}

func unquoted(quoted string) string { return quoted[1 : len(quoted)-1] }

// spellings are the ways in which libraries write a string.
var spellings = []struct {
	name  string
	spell func(string) string
}{
	{"Go's JSON", func(text string) string {
		data, _ := json.Marshal(text)
		return unquoted(string(data))
	}},
	{"%q", func(text string) string { return unquoted(strconv.Quote(text)) }},
	{"%+q", func(text string) string { return unquoted(strconv.QuoteToASCII(text)) }},
	{"Python's JSON", escapeAbove(inUTF16(`\u%04x`))},
	{"Jackson", escapeAbove(inUTF16(`\u%04X`))},
	{"PHP's JSON", func(text string) string { return strings.ReplaceAll(escapeAbove(inUTF16(`\u%04x`))(text), "/", `\/`) }},
	{".NET's JSON", func(text string) string {
		return regexp.MustCompile(`[^\w ./-]`).ReplaceAllStringFunc(text, func(c string) string {
			return inUTF16(`\u%04X`)([]rune(c)[0])
		})
	}},
	{"Rust", escapeAbove(func(r rune) string { return fmt.Sprintf(`\u{%x}`, r) })},
	{"Python's ascii", escapeAbove(func(r rune) string {
		if r < 256 {
			return fmt.Sprintf(`\x%02x`, r)
		}
		return fmt.Sprintf(`\U%08x`, r)
	})},
	{"Python's repr", strings.NewReplacer(`\`, `\\`, "'", `\'`, "\t", `\t`).Replace},
	{"Python's bytes", escapeAbove(func(r rune) string { return strings.ReplaceAll(fmt.Sprintf(" % x", string(r)), " ", `\x`) })},
	{"protobuf", escapeAbove(func(r rune) (spelt string) {
		for _, b := range []byte(string(r)) {
			spelt += fmt.Sprintf(`\%03o`, b)
		}
		return spelt
	})},
	{"a query", url.QueryEscape},
	{"a path", url.PathEscape},
	{".NET's query", func(text string) string {
		return regexp.MustCompile(`%..`).ReplaceAllStringFunc(url.QueryEscape(text), strings.ToLower)
	}},
	{"HTML", html.EscapeString},
}

func TestAValueIsHiddenAfterAnySequenceOfCommonEscapings(t *testing.T) {
	alphabet := []rune("abcnxu09 +/\\\"'%&<=~*\tüß€𝄞")
	random := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		value := "Q"
		for range 6 + random.IntN(8) {
			value += string(alphabet[random.IntN(len(alphabet))])
		}
		value += "Z"
		var v Values
		v.Add(value)
		text := "before_" + value + "_after"
		var steps []string
		for range 1 + random.IntN(3) {
			s := spellings[random.IntN(len(spellings))]
			text = s.spell(text)
			steps = append(steps, s.name)
		}
		if got := v.Hide(text); got != "before_REDACTED_after" {
			t.Fatalf("%q through %q: %s became %s", value, steps, text, got)
		}
	}
}

func TestAValueIsHiddenInOtherEncodings(t *testing.T) {
	basic := func(login string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(login)) }
	for _, c := range []struct{ value, text string }{
		{"grüne>>>wiese???", basic("me:grüne>>>wiese???")},
		{"grüne>>>wiese???", url.QueryEscape(basic("me:grüne>>>wiese???"))},
		{"grüne>>>wiese???", base64.URLEncoding.EncodeToString([]byte("grüne>>>wiese???"))},
		{"grüne-wiese", basic("you:gr\xfcne-wiese")},
		{"grüne-wiese", `gr\u00c3\u00bcne-wiese`},
		{"grüne-wiese", `gr\udcc3\udcbcne-wiese`},
		{"grüne-wiese", fmt.Sprintf("%X", "grüne-wiese")},
		{`it's "so" 1`, `it's ""so"" 1`},
		{"it's-so-1", `'it'\''s-so-1'`},
		{"it's-so-1", `'it'"'"'s-so-1'`},
		{"in-bytes", fmt.Sprint([]byte("in-bytes"))},
		{"in-bytes", fmt.Sprintf("%#v", []byte("in-bytes"))},
		{"in-bytes", "[105, 110, 45, 98, 121, 116, 101, 115]"},
		{"in-bytes", "[105,110,45,98,121,116,101,115]"},
		{"in-bytes", "Buffer 69 6e 2d 62 79 74 65 73"},
		{"ab1", basic("admin:ab1")},
		{"p%40ss-word", "p@ss-word"},
		{strings.TrimPrefix(basic("me:in-a-header"), "Basic "), "in-a-header"},
	} {
		var v Values
		v.Add(c.value)
		if got := v.Hide("<" + c.text + ">"); !strings.Contains(got, Redacted) || len(got) > len("<Basic+bWU6REDACTED%3D%3D>")+2 {
			t.Errorf("%s: %s became %s", c.value, c.text, got)
		}
	}
}

func TestATextWithoutAValueStaysAsItIs(t *testing.T) {
	var v Values
	for _, value := range []string{"grüne-wiese", "n1", "secret"} {
		v.Add(value)
	}
	for _, text := range []string{
		`gr\u00fdne-wiese 100% &amp \u{ \x \ud834`, "n1", "n12 and an1", "see /n1/db.log", "Basic YWRtaW46bjEy", "PW=secret(env:PW)",
	} {
		if got := v.Hide(text); got != text {
			t.Errorf("%s became %s", text, got)
		}
	}
}

func TestALineKeepsOnlyWhatItsReadersNeed(t *testing.T) {
	for _, c := range []struct {
		value      string
		reader     Reader
		line, want string
	}{
		{"panic", Reader{Pattern: `^panic: `}, "panic: bad password panic", "panic: bad password REDACTED"},
		{"panic", Reader{Pattern: `^panic: `}, "do not panic: ok", "do not REDACTED: ok"},
		{"lost-Zq81v7", Reader{Pattern: `lost`}, "login lost-Zq81v7", "login lost*******"},
		{"9f3c7be1", Reader{Pattern: `key [0-9a-f]{8}`}, "key 9f3c7be1", "key 0a0a0aa0"},
		{"Zq81v7", Reader{Pattern: `[A-Z]{8}`}, "login Zq81v7", "login ******"},
		{"Zq81v7", Reader{Pattern: `login (\S+)`}, "login Zq81v7", "login REDACTED"},
		{"7", Reader{Pattern: `leads term (\w+)`, HasFields: true}, "pin 7 leads term 7", "pin REDACTED leads term 7"},
		{"Zq-81v7", Reader{Pattern: `applied (\d+) (.*)`, HasFields: true}, "applied 3 Zq-81v7", "applied 3 REDACTED"},
		{"Zq81v7", Reader{Pattern: `login REDACTED`}, "login Zq81v7", "login REDACTED"},
	} {
		var log strings.Builder
		w := NewWriter(&log, []string{c.value}, []Reader{c.reader})
		_, _ = io.WriteString(w, "first\n"+c.line+"\r\nlast "+c.value+"\n") // A Builder never fails.
		if lines := strings.Split(log.String(), "\n"); lines[1] != c.want+"\r" || strings.Contains(lines[2], c.value) {
			t.Errorf("with %s, %q became %q", c.reader.Pattern, c.line, lines)
		}
	}
}

func TestAPatternWithASecretMatchesTheSameLinesAfterTheyAreHidden(t *testing.T) {
	const value, other = "invented.in-a-pattern", "invented-elsewhere"
	Adopt("IN_A_PATTERN", value)
	for _, pattern := range []string{"got " + value + "$", "got " + regexp.QuoteMeta(value) + "$"} {
		saved := ReferInPattern(pattern)
		if saved != "got secret(env:IN_A_PATTERN)$" {
			t.Errorf("%s is saved as %s", pattern, saved)
		}
		var v Values
		v.Add(value)
		v.Add(other)
		v.preserve(ReaderOf(saved))
		for line, want := range map[string]bool{"got " + value: true, "got " + other: false, "has " + value: false} {
			hidden := v.Hide(line)
			if regexp.MustCompile(HiddenPattern(saved)).MatchString(hidden) != want || strings.Contains(hidden, "invented") {
				t.Errorf("%q became %q", line, hidden)
			}
		}
	}
}

func TestAWriterHidesAValueWhereverALongLineIsDivided(t *testing.T) {
	const value = "invented-in-a-long-line"
	var log strings.Builder
	w := NewWriter(&log, []string{value}, nil)
	text := strings.Repeat(value+".", 20_000)
	for piece := range slices.Chunk([]byte(text), 7001) {
		_, _ = w.Write(piece) // A Builder never fails.
	}
	if err := w.Flush(); err != nil || log.String() != strings.Repeat(Redacted+".", 20_000) {
		t.Errorf("the log has %d bytes: %v", log.Len(), err)
	}
}

func TestATraceLosesItsSecretsInEachFormatButKeepsItsWords(t *testing.T) {
	Add("in a trace", "invented-in-a-trace")
	Add("a role", "follower")
	const text = `{"role":"follower","data":"invented-in-a-trace","note":"password follower"}` + "\n"
	const want = `{"role":"follower","data":"REDACTED","note":"password REDACTED"}` + "\n"
	for _, f := range []compression.Format{compression.None, compression.Gzip, compression.Zstd} {
		var packed bytes.Buffer
		to, finish := compressor(f, &packed)
		_, _ = io.WriteString(to, text) // A Buffer never fails.
		_ = finish()
		path := write(t, filepath.Join(t.TempDir(), "trace.jsonl"), packed.String())
		if err := HideInFile(path); err != nil {
			t.Fatal(err)
		}
		data, _ := os.ReadFile(path)
		from, err := f.NewReader(bytes.NewReader(data))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(from); string(got) != want {
			t.Errorf("%v: %s, %v", f, got, err)
		}
	}
}

func TestAnAdoptedValueGetsANameThatHasNoOtherValue(t *testing.T) {
	t.Setenv("TAKEN", "invented-by-the-shell")
	for _, c := range [][2]string{
		{"invented-first", "TAKEN_2"}, {"invented-second", "TAKEN_3"}, {"invented-first", "TAKEN_2"},
		{"invented-by-the-shell", "TAKEN"},
	} {
		text := Adopt("TAKEN", c[0])
		if err := Resolve("", text); err != nil || text != "secret(env:"+c[1]+")" || Expand(text) != c[0] {
			t.Errorf("%s became %s, which stands for %s: %v", c[0], text, Expand(text), err)
		}
	}
}

func FuzzHide(f *testing.F) {
	f.Add("grüne-wiese", `{"a":"gr\\u00fcne-wiese \u{1d11e} %C3%BC &#39; \303\274"}`)
	f.Add("\xc3", "\\u00fc \\xc3\n")
	f.Fuzz(func(t *testing.T, value, text string) {
		var v Values
		v.Add(value)
		v.Hide(text)
		if hidden := v.Hide("<" + value + ">"); !IsOrdinary(value) && !strings.Contains(hidden, Redacted) {
			t.Errorf("%q became %q", value, hidden)
		}
		v.preserve(Reader{Pattern: `^\w+ (\d)`, HasFields: true})
		v.Hide(text + value)
	})
}
