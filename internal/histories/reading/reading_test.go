package reading

import (
	"strings"
	"testing"
)

func TestWrongMappingsAreRejected(t *testing.T) {
	for text, says := range map[string]string{
		"operation:\n  2: delete": "want the sections", "operations:\n  2: erase": `"2" means "erase": want one of read`,
		"outcomes:\n  write Ok=false: key": "want one of ok",
	} {
		if _, err := ParseMapping(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v, want %q", text, err, says)
		}
	}
}

func FuzzParseMapping(f *testing.F) {
	f.Add("operations: {2: delete, true: read, x: '?'}\noutcomes:\n  \"write Err=a: \\\"b\\\"\\n\": fail")
	f.Fuzz(func(t *testing.T, text string) {
		m, err := ParseMapping(strings.NewReader(text))
		if err != nil || len(text) > 200 || strings.Contains(text, "!!binary") { // YAML limits the length of a key
			return
		}
		if again, err := ParseMapping(strings.NewReader(m.String())); err != nil || again.String() != m.String() {
			t.Fatalf("%v: %s became %s", err, m, again)
		}
	})
}
