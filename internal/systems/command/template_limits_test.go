package command

import (
	"errors"
	"strings"
	"testing"
	"text/template"
)

func TestATemplateThatDoesNotEndIsRefused(t *testing.T) {
	for _, text := range []string{
		`{{range 9000000000}}{{end}}`,
		`{{range 9000}}{{range 9000}}{{range 9000}}{{continue}}{{end}}{{end}}{{end}}`,
		`{{with 0}}{{else}}{{if 1}}{{range $.Answer}}{{$unused := 1}}{{end}}{{end}}{{end}}`,
		`{{define "a"}}{{range 2}}{{template "a"}}{{end}}{{end}}{{template "a"}}`,
		`{{block "a" 60}}{{if .}}{{template "a" add . -1}}{{template "a" add . -1}}{{end}}{{end}}`,
		`{{$text := "ab"}}{{range 60}}{{$text = print $text $text}}{{end}}`,
	} {
		parsed, err := parseTemplate("body", text)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := parsed.fill(reportView{Answer: int64(1 << 50)}); !errors.As(err, new(template.ExecError)) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestLoopsAndCallsThatEndKeepTheirOutput(t *testing.T) {
	for text, want := range map[string]string{
		``:                        "",
		`{{range 65536}}x{{end}}`: strings.Repeat("x", 65536),
		`{{define "a"}}y{{end}}{{range 500}}{{template "a"}}{{end}}`:          strings.Repeat("y", 500),
		`{{block "a" 3}}{{if .}}{{.}}{{template "a" add . -1}}{{end}}{{end}}`: "321",
		`{{range 9000000000}}{{printf "%02d" .}}{{break}}{{end}}`:             "00",
		`/{{path "a b/c"}}?{{query "a b&c"}}={{urlquery "+"}}`:                "/a%20b%2Fc?a+b%26c=%2B",
	} {
		parsed, err := parseTemplate("body", text)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := parsed.fill(nil); got != want || err != nil {
			t.Errorf("%s: %.40q, %v", text, got, err)
		}
	}
}
