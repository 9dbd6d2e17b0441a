package yamlfile

import (
	"os"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/announce"
)

func TestASecondDocumentIsMentionedUnlessItIsEmpty(t *testing.T) {
	t.Cleanup(func() { announce.WarnTo(os.Stderr) })
	for text, want := range map[string]string{
		"a: 1":                      "",
		"---\na: 1\n---\n# nothing": "",
		"a: 1\n...\n":               "",
		"a: 1\nb: |\n  ---\n  text": "",
		"a: 1\n---\na: 2":           "line 3 begins a second document",
		"a: 1\r\n---\r\n- 2\r\n":    "line 3 begins a second document",
		"a: 1\n---\n---\na: 2":      "line 4 begins a second document",
		"a: 1\n...\n--- text":       "line 3 begins a second document",
		"a: 1\n---\na: [unfinished": "a second document with a mistake",
	} {
		var values map[string]any
		if err := Decode([]byte(text), &values); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("Decode of %q: %v", text, err)
		}
		var warnings strings.Builder
		announce.WarnTo(&warnings)
		for range 2 {
			if err := DecodeFirst("mine.yaml", []byte(text), &values); err != nil || values["a"] != 1 {
				t.Errorf("DecodeFirst of %q: %v, %v", text, values, err)
			}
		}
		got := warnings.String()
		if !strings.Contains(got, want) || strings.Count(got, "warning: mine.yaml: ") != min(len(want), 1) {
			t.Errorf("%q has the warnings %q", text, got)
		}
	}
}
