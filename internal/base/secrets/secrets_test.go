package secrets

import (
	"encoding/base64"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func write(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestReferencesAreExpandedOnlyAfterTheyWereResolved(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "token"), "\ufefffrom-a-file\r\n")
	t.Setenv("FIRST", "from-a-variable")
	t.Setenv("SECOND", "never-asked-for")
	const text = "u:secret(env:FIRST)@host secret(file:token)"
	if err := Resolve(dir, map[string][]string{"start": {text}}); err != nil {
		t.Fatal(err)
	}
	if got := Expand(text + " secret(env:SECOND)"); got != "u:from-a-variable@host from-a-file secret(env:SECOND)" {
		t.Error(got)
	}
	t.Chdir(dir)
	if got := WithAbsolutePaths(text); got != "u:secret(env:FIRST)@host secret(file:"+dir+"/token)" {
		t.Error(got)
	}
}

func TestAReferenceWithoutAValueNamesTheCause(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "empty"), "\n")
	write(t, filepath.Join(dir, "wide"), "p\x00w\x00")
	write(t, filepath.Join(dir, "large"), strings.Repeat("x", maxFileBytes+1))
	for text, want := range map[string]string{
		"secret(env:NOT_SET_ANYWHERE)": "is not set", "secret(file:absent)": "no such file", "secret(file:empty)": "is empty",
		"secret(file:wide)": "UTF-16", "secret(file:large)": "larger than", "secret(vault:x)": "want secret(env:NAME)",
	} {
		if err := Resolve(dir, text); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), text) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestAValueIsHiddenInTheFormsThatProgramsLog(t *testing.T) {
	const value = `p@ss "w<rd>/9`
	var v Values
	v.Add(value)
	v.Add("first line of a key\nsecond line of a key")
	forms := []string{value, fmt.Sprintf("%q", value), url.QueryEscape(value), url.PathEscape(value), "second line of a key"}
	for _, user := range []string{"", "a:", "ab:", "abc:"} {
		forms = append(forms, base64.StdEncoding.EncodeToString([]byte(user+value)))
	}
	for _, form := range forms {
		if got := v.Hide("<" + form + ">"); !strings.Contains(got, Redacted) || len(got) > len(Redacted)+12 {
			t.Errorf("%s: %s", form, got)
		}
	}
	v.Add("x")
	if got := v.Hide("x x exit pw=x"); got != "REDACTED REDACTED exit pw=REDACTED" {
		t.Errorf("a short value: %s", got)
	}
}

func TestHidingInATraceKeepsItsNumbers(t *testing.T) {
	t.Setenv("PIN", "904417")
	if err := Resolve("", "secret(env:PIN)"); err != nil {
		t.Fatal(err)
	}
	const text = `{"time":1904417,"note":"pin 904417"}` + "\npin 904417"
	for name, want := range map[string]string{
		"trace.jsonl": `{"time":1904417,"note":"pin REDACTED"}` + "\npin REDACTED",
		"db.log":      `{"time":1REDACTED,"note":"pin REDACTED"}` + "\npin REDACTED",
	} {
		path := write(t, filepath.Join(t.TempDir(), name), text)
		if err := HideInFile(path); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path); string(got) != want {
			t.Errorf("%s: %s, %v", name, got, err)
		}
	}
}

func TestRewriteCopiesWhatItChanges(t *testing.T) {
	type constant string
	type data struct {
		Any      any
		Map      map[string][1]string
		List     []*data
		Constant constant
		private  string
	}
	with := func(text string) *data {
		return &data{Any: text, Map: map[string][1]string{"a": {text}}, List: []*data{nil, {Any: &text}}, Constant: "a", private: "a"}
	}
	original := with("a")
	if got := Rewrite(original, strings.ToUpper); !reflect.DeepEqual(got, with("A")) || !reflect.DeepEqual(original, with("a")) {
		t.Errorf("got %+v from %+v", got, original)
	}
	if Rewrite(original, strings.ToLower) != original {
		t.Error("data without a change was copied")
	}
}

func TestAWriterHidesAValueThatArrivesInPieces(t *testing.T) {
	var log strings.Builder
	w := NewWriter(&log, []string{"swordfish"}, nil)
	for _, piece := range []string{"a sword", "fish\nb swordfi", "sh"} {
		if _, err := w.Write([]byte(piece)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Flush(); err != nil || log.String() != "a REDACTED\nb REDACTED" {
		t.Errorf("%q, %v", &log, err)
	}
}
