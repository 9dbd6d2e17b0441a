package draft

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// draftOf drafts a system file in a new repository. In the archive, a line "== NAME" begins a file.
func draftOf(t *testing.T, archive string) (*Draft, error) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "repo")
	for _, file := range strings.Split("\n== .git/HEAD\n\n"+archive, "\n== ")[1:] {
		name, text, _ := strings.Cut(file, "\n")
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return New(Options{Path: filepath.Join(dir, "system.yaml")})
}

var commentOrBlank = regexp.MustCompile(`(?m)^ *(#.*)?\n`)

var question = regexp.MustCompile(`(?m)^confirm-[\w-]+`)

// The command "nodes" prints a draft up to its client, and "all" the whole of it. Both leave out the comments, and
// list the keys of the questions.
func TestDrafts(t *testing.T) {
	t.Setenv("FROM_SHELL", "must-not-appear")
	datadriven.RunTest(t, "testdata/drafts.txt", func(t *testing.T, d *datadriven.TestData) string {
		drafted, err := draftOf(t, d.Input)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(fmt.Sprint(drafted), "must-not-appear") {
			t.Errorf("a secret is in %v", drafted)
		}
		text, _, _ := strings.Cut(drafted.Text, "\nconfirm-")
		if d.Cmd == "nodes" {
			text, _, _ = strings.Cut(text, "\nclient:")
		}
		text += fmt.Sprint("\n", question.FindAllString(drafted.Text, -1), " ",
			lists.Map(drafted.Assumptions, func(a Assumption) string { return a.Subject }))
		if lines := strings.Count(drafted.Text, "\n"); lines > maxLines {
			t.Errorf("the draft has %d lines:\n%s", lines, drafted.Text)
		}
		for name, template := range drafted.Templates {
			text += "\n== " + name + "\n" + template
		}
		for _, note := range drafted.Notes {
			text += "\nnote: " + note
		}
		return commentOrBlank.ReplaceAllString(text+"\n", "")
	})
}

func TestASecretInTheComposeFileItselfBecomesAReference(t *testing.T) {
	drafted, err := draftOf(t, `== compose.yaml
services:
  kv:
    image: kv
    deploy: {replicas: 3}
    command: [kv, --api-key, invented-key, --login=invented-password, --log-level, debug]
    environment:
      DB_PASSWORD: invented-password
      FIRST_URL: https://u:invented-1@a.test
      SECOND_URL: https://u:invented-2@b.test
      ADMIN_PASSWORD: kv`)
	if err != nil || strings.Contains(fmt.Sprint(drafted), "invented") {
		t.Fatalf("%v: %v", drafted, err)
	}
	for _, want := range []string{
		"secret(env:API_KEY)", "--login=secret(env:DB_PASSWORD)", "secret(env:URL_PASSWORD)@a.test",
		"secret(env:URL_PASSWORD_2)@b.test", "secret(env:ADMIN_PASSWORD)", "image: kv", "debug",
	} {
		if !strings.Contains(drafted.Text, want) {
			t.Errorf("the draft lacks %s:\n%s", want, drafted.Text)
		}
	}
}

func TestEachSecretOfAConfigurationFileGetsAVariableOfItsOwn(t *testing.T) {
	drafted, err := draftOf(t, `== compose.yaml
services:
  kv:
    image: kv
    deploy: {replicas: 3}
    command: [kv, --config, /etc/kv.conf]
    environment: {PASSWORD: invented-1}
    volumes: ['./kv.conf:/etc/kv.conf']
== kv.conf
listen = 127.0.0.1:7000
password = invented-2
2fa-secret = invented-3
backup = https://kv:invented-4@a.test
mirror = https://kv:invented-5@b.test`)
	if err != nil || strings.Contains(fmt.Sprint(drafted), "invented") {
		t.Fatalf("%v: %v", drafted, err)
	}
	for _, variable := range []string{"PASSWORD_2", "SECRET_2FA_SECRET", "URL_PASSWORD", "URL_PASSWORD_2"} {
		if !strings.Contains(fmt.Sprint(drafted.Templates), "secret(env:"+variable+")") {
			t.Errorf("the template lacks %s: %s", variable, drafted.Templates)
		}
	}
}

func TestMalformedHugeAndCyclicFilesAreRefused(t *testing.T) {
	const file, service = "== compose.yaml\n", "services: {a: {image: a}}\n"
	aliases, variables, services := "x-0: &a0 [x, x]\n", "V0=x x\n", "services:\n"
	for i := range 300 {
		aliases += fmt.Sprintf("x-%d: &a%[1]d [*a%[2]d, *a%[2]d]\n", i+1, i)
		variables += fmt.Sprintf("V%d=${V%d}${V%[2]d}\n", i+1, i)
		services += fmt.Sprintf("  s%d: {image: a}\n", i)
	}
	for _, c := range []struct{ archive, want string }{
		{file + "services: [", "compose.yaml: yaml: line"},
		{file + "services: {a: {image: a, enviroment: {}}}", "enviroment"},
		{file + "services: {a: {extends: [b]}}", "compose.yaml: "},
		{file + "services: {}", "no services"},
		{file + "\x1f\x8b\x08", "compressed"},
		{file + service + strings.Repeat("# padding\n", 110_000), "larger than 1 MiB"},
		{file + services, "more than 200 services"},
		{file + aliases + service, "more than 50000 values"},
		{file + "include: [other.yaml]\n== other.yaml\n" + aliases, "other.yaml: with its aliases"},
		{file + service + "== .env\n" + variables, "4 MiB"},
		{file + service + "== .env\nA='must-not-appear", ".env: "},
		{file + "services: {a: {image: a, ports: ['${P}:${P}']}}", "gives no value to P"},
		{file + "services: &a {a: *a}", "contains itself"},
		{file + "services: {a: {extends: b}, b: {extends: a}}", "Circular reference"},
		{file + "include: [compose.yaml]", "include cycle"},
		{file + "services: {a: {image: a, depends_on: [b]}, b: {image: a, depends_on: [a]}}", "dependency cycle"},
		{"== a.proto\nservice A { rpc", "a.proto:"},
		{"== a.proto\n// new\nedition = '2024'; service A {}", "only up to the edition 2023"},
		{"== a.proto\nservice A {} message " + strings.Repeat("M", 1000) + " {}", "more than 1000 bytes"},
		{"== a.proto\nservice A {} " + strings.Repeat("message "+strings.Repeat("M", 400)+" {", 3) + "}}}", "1000 bytes"},
		{"== a.proto\nimport \"a.proto\"; service A {}", "cycle"},
	} {
		_, err := draftOf(t, c.archive)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "must-not-appear") {
			t.Errorf("%.80q: %v, want %q", c.archive, err, c.want)
		}
	}
}

func FuzzDraft(f *testing.F) {
	f.Add("{build: ., command: '-a a2:80 \"\"', environment: {B: $C}, volumes: [d:d]}", "C=\"\\n#\"", "FROM a\nEXPOSE 1")
	f.Fuzz(func(t *testing.T, service, env, dockerfile string) {
		if all := service + env + dockerfile; strings.Contains(all, "== ") || strings.ContainsAny(all, "/~") {
			t.Skip("the input could name files outside of its directory")
		}
		_, err := draftOf(t, fmt.Sprintf("== compose.yaml\nservices: {a1: {build: .}, a2: %s, a3: %[1]s}\n== .env\n%s\n"+
			"== Dockerfile\n%s", service, env, dockerfile))
		if err != nil && !strings.HasPrefix(err.Error(), "compose.yaml: ") {
			t.Error(err)
		}
	})
}

func guessesOf(d *Draft) []string {
	return lists.Map(d.Assumptions, func(a Assumption) string { return "assume-" + a.Subject + ": " + a.Text })
}
