package mask

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/secrets"
)

func refer(t *testing.T, text string) string {
	t.Helper()
	referring, err := Refer([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return string(referring)
}

func decode(t *testing.T, text string) (data any) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &data); err != nil {
		t.Fatal(err)
	}
	return data
}

func TestAFileWithReferencesMeansTheSameWithoutItsSecrets(t *testing.T) {
	t.Setenv("JOB_TOKEN", "invented-of-the-job")
	LearnEnvironment()
	const text = `
install: [sh, -c, 'fetch --token invented-1 && make']
start: [node, --password, invented 2, '--peer=https://{{.Node}}:invented%403@{{.Dial "peer"}}', -a, invented 2]
env: ['ADMIN_PASSWORD=invented-4-{{.Node}}', COPY=invented-of-the-job]
vary: {master-key: [invented-5, invented-6], mode: [fast]}
ready: {command: [ctl, --user, 'root:invented-7']}
client:
  headers: {Authorization: Bearer invented-8}
  put: {path: '/{{query "invented 2"}}?other=invented+2', body: '{"password": "invented\"9", "v": {{.Value}}}'}
node-env: ['A_TOKEN=invented{{10}}', A_TOKEN=invented-11]
settings: [api-key=invented-12]
log-pattern: got invented-11
known: [{kind: crash, match: lost invented-11}]
`
	referring := refer(t, text)
	if strings.Contains(referring, "invented") || refer(t, referring) != referring {
		t.Errorf("the file is saved as\n%s", referring)
	}
	if got := secrets.Rewrite(decode(t, referring), secrets.Expand); !reflect.DeepEqual(got, decode(t, text)) {
		t.Errorf("the saved file means %v", got)
	}
	names := secrets.VariablesIn(referring)
	for want := range strings.FieldsSeq("ADMIN_PASSWORD URL_PASSWORD JOB_TOKEN AUTHORIZATION A_TOKEN A_TOKEN_2") {
		if !slices.Contains(names, want) {
			t.Errorf("%s is not among %q", want, names)
		}
	}
}

func TestWhatOnlyLooksSecretIsSavedAsItIs(t *testing.T) {
	const text = `
start: [node, --use-token=1, --token-rate=1000, '--key={{.TLS.Key}}', '{{$token := .Node}}{{$token}}', 'run --password $1']
client:
  put: {headers: {Idempotency-Key: 'operation-{{.ID}}'}, answers: [{match: 'token: (\w+)'}]}
form: [{keep: {token: auth.token, path: a.password}}]
state: {parts: {last-key: state.last}}
`
	if got := refer(t, text); got != text {
		t.Errorf("the file is saved as\n%s", got)
	}
}

func TestAPasswordThatIsAlsoANameIsReplacedOnlyAsAPassword(t *testing.T) {
	got := refer(t, "name: walrus\nstart: [walrus, -U, walrus, --id=w9]\nenv: [W_PASSWORD=walrus, W_PIN_TOKEN=w9]\nlog-pattern: walrus\n")
	want := "name: walrus\nstart: [walrus, -U, walrus, --id=w9]\n" +
		"env: ['W_PASSWORD=secret(env:W_PASSWORD)', 'W_PIN_TOKEN=secret(env:W_PIN_TOKEN)']\nlog-pattern: walrus\n"
	if !reflect.DeepEqual(decode(t, got), decode(t, want)) {
		t.Errorf("the file is saved as\n%s", got)
	}
}

func TestASecretInAPatternThatCanHaveNoReferenceIsRefused(t *testing.T) {
	for _, line := range []string{
		"leader-line: 'zq-81v7 leads (\\d+)'", "known: [{kind: any, log: zq-81v7}]", "status: {answers: [{match: zq-81v7}]}",
	} {
		_, err := Refer([]byte("env: [ZQ_TOKEN=zq-81v7]\n" + line))
		if err == nil || strings.Contains(err.Error(), "81v7") || !strings.Contains(err.Error(), "ZQ_TOKEN") {
			t.Errorf("%s: %v", line, err)
		}
	}
	refer(t, "env: [ZQ_TOKEN=narwhal]\nleader-line: 'narwhal leads (\\d+)'")
}

func TestTheSecretsOfATemplateAreHiddenWhereverTheyAppear(t *testing.T) {
	const settings = `
name = {{.Node}}
key = {{.TLS.Key}}
key_file = /etc/node.key
token_ttl = 300s
cluster-token: ordinary
password = {{.Setting "login"}}
# the token of the cluster expires
`
	LearnTemplate(settings + `
admin_password = tmpl-1
requirepass tmpl-2
masterauth "tmpl 3"
  - secret: tmpl with words # and a comment
db.password = tmpl&4,5;6
{"token": "tmpl-7", "peer": "https://{{.Node}}:tmpl-8@{{.Dial "peer"}}"}
<auth><password>tmpl-9</password></auth>
login = {{query "password=tmpl-10"}}
`)
	const values = "tmpl-1|tmpl-2|tmpl 3|tmpl with words|tmpl&4,5;6|tmpl-7|tmpl-8|tmpl-9|tmpl-10"
	for value := range strings.SplitSeq(values, "|") {
		if hidden := secrets.Hide("refused " + value); hidden != "refused REDACTED" {
			t.Errorf("%s is hidden as %s", value, hidden)
		}
	}
	if hidden := secrets.Hide(settings); hidden != settings {
		t.Errorf("the other settings are hidden as %s", hidden)
	}
}

func TestANodeInheritsSettingsButNoSecrets(t *testing.T) {
	inherits := map[string]bool{
		"GORACE=halt_on_error=1": true, "RUST_LOG=debug": true, "JAVA_TOOL_OPTIONS=-Xmx1g": true, "TOKEN_TTL=5m": true,
		"PASSWORD_FILE=/etc/password": true, "SSH_AUTH_SOCK=/tmp/agent": true, "TOKENIZERS_PARALLELISM=false": true,
		"CI_JOB_TOKEN=invented-a": false, "AWS_SECRET_ACCESS_KEY=invented-b": false, "CI_JOB_JWT=invented-c": false,
		"REPOSITORY=https://ci:invented-d@example.test/a.git": false, "REFERRED=invented-e": false,
		"MIRROR=https://invented-token-as-a-user@example.test/a.git": false,
		"CAPSIZE_NOTIFY=https://example.test/hooks/invented-f":       false,

		"CAPSIZE_RATE=5": false, "_CAPSIZE_RUN_ID=1": false,
	}
	for entry := range inherits {
		name, value, _ := strings.Cut(entry, "=")
		t.Setenv(name, value)
	}
	if err := secrets.Resolve("", "secret(env:REFERRED)"); err != nil {
		t.Fatal(err)
	}
	LearnEnvironment()
	inherited := Inheritable()
	for entry, want := range inherits {
		if slices.Contains(inherited, entry) != want {
			t.Errorf("a node inherits %s: %t", entry, !want)
		}
		_, value, _ := strings.Cut(entry, "=")
		if hidden := secrets.Hide(value); strings.Contains(hidden, "invented") || want && hidden != value {
			t.Errorf("the value of %s is hidden as %s", entry, hidden)
		}
	}
	if !slices.Contains(inherited, "PATH="+os.Getenv("PATH")) || slices.Contains(secrets.All(), "invented-a") {
		t.Error("a node lacks PATH, or its agent gets the token of the job")
	}
}

func FuzzRefer(f *testing.F) {
	f.Add("start: [a, '--password=zq-{{.Node}} {{json \"token=zq-81v7\"}}', '}}{{']\nvary: {a-token: [zq-7v18]}")
	f.Fuzz(func(t *testing.T, text string) {
		referring, err := Refer([]byte(text))
		if err == nil && yaml.Unmarshal(referring, new(yaml.Node)) != nil {
			t.Errorf("%q is no YAML", referring)
		}
	})
}
