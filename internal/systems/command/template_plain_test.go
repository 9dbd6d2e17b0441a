package command

import (
	"fmt"
	"strings"
	"testing"
)

func TestAPlainTemplateGivesWhatItsExecutionGives(t *testing.T) {
	operations := []operation{
		{Key: `a "b"/ü&<`, Group: "7", Value: int64(-3), Expected: "large", Request: 12},
		{Key: "without values"},
		{Key: strings.Repeat("long", maxTemplateBytes)},
		sampleTransaction(),
	}
	for text, isPlain := range map[string]bool{
		`{"key": {{json .Key}}, "value": "{{.Value}}", "was": {{- .Expected -}} }`: true,
		`/{{.Group}}/{{path .Key}}?v={{query .Value}}&id={{base64 .Request}}`:      true,
		`{{.Key | json}}`:       false,
		`{{json .Key .Value}}`:  false,
		`{{crc32 .Key}}`:        false,
		`{{len .Key}}`:          false,
		`{{$k := .Key}}`:        false,
		`{{.Key.Length}}`:       false,
		`{{.Missing}}`:          false,
		`{{if .Value}}x{{end}}`: false,
		`{{define "a"}}{{end}}`: false,
	} {
		template, err := parseTemplate("body", text)
		if err != nil {
			t.Fatal(err)
		}
		if got := template.plain != nil; got != isPlain {
			t.Errorf("%s is plain: %t, want %t", text, got, isPlain)
		}
		executed := textTemplate{parsed: template.parsed}
		for i, o := range operations {
			if got, want := fmt.Sprint(template.fill(o)), fmt.Sprint(executed.fill(o)); got != want {
				t.Errorf("%s gives %q for operation %d, want %q", text, got, i, want)
			}
		}
	}
}
