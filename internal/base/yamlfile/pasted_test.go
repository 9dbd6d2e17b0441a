package yamlfile

import (
	"strings"
	"testing"
)

func TestWhatAPastedTextHasPickedUpIsNamed(t *testing.T) {
	for text, want := range map[string]string{
		"a:\n\tb: 1\n":                       "line 2 is indented with a tab",
		"a:\n  b:\n\tc: 1\n    d: 2\n":       "line 3 is indented with a tab",
		"```yaml\r\na: 1\r\nb: 2\r\n```\r\n": "line 1 is a fence of Markdown",
		"a:\n\u00a0\u00a0b: 1\n":             "line 2 has a non-breaking space",
		"a:\u00a01\nb: 2\n":                  "line 1 has a non-breaking space",
		"a:\n  -\u00a0x\n":                   "line 2 has a non-breaking space",
		"```\na:\n\tb: 1\n```\n":             "remove it; line 3 is indented with a tab",

		"a: |\n  ```\n  \tx\n  ```\n": "",
		"a: 5\u00a0km # \u00a0\n":     "",
		"{\n\t\"a\": 1\n}\n":          "",
		"a: |\n  \tx\nb: [\n":         "", // its error has another cause
	} {
		_, err := ReadAll(strings.NewReader(text))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func FuzzCheckPasted(f *testing.F) {
	f.Add("```\na:\n\tb:\u00a01\n")
	f.Fuzz(func(t *testing.T, text string) {
		if checkPasted(text) != nil && isWellFormed(text) {
			t.Errorf("%q is refused", text)
		}
	})
}
