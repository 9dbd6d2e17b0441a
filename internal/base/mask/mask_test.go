package mask

import (
	"slices"
	"strings"
	"testing"
)

func TestObviousSecretsInATextAreMasked(t *testing.T) {
	for _, text := range []string{
		"DB_PASSWORD=☠,MODE=crash", "start --password ☠ --id 1", "--api-key=☠", "--verbose,--token,☠", "PGPASSWORD='☠'",
		`{"password": "☠", "key": "k1"}`, `{\"client_secret\":\"☠\"}`, "Authorization: Bearer ☠", "authorization=Basic ☠",
		"dial postgres://admin:☠@db:5432/x", "redis://:☠@db", "GET /kv?access_token=☠&key=k1", "X-Api-Key: ☠",
		"sent Bearer ☠", "STRIPE_KEY=☠", `['node', '--password', '☠']`, "map[Authorization:[Bearer ☠ ]]", "--password=☠",
		"--user=root:☠", "DB_PW=☠", "root:☠@tcp(db:3306)/kv", "API_KEYS=☠", "DB_CREDS=☠", "WIFI_PSK=☠",
		`encrypt = "☠"`, "APP_PIN=☠",
		"curl -s -u admin:☠ http://db", "redis-cli -h db -a ☠ ping",
	} {
		got := new(Mask).Text(strings.ReplaceAll(text, "☠", "Zq8.v-77aB"))
		if want := strings.ReplaceAll(text, "☠", "REDACTED"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestTheVocabularyOfStoresIsNotMasked(t *testing.T) {
	for _, text := range []string{
		`key=k17 {"key":"k3","token":12}`, "token 5 of lock-1", "token: 17, owner: 3", "ops-per-key: 120", "PASSWORD_FILE=/etc/pw",
		"--initial-cluster-token=mine", "http://127.0.0.1:7000/v1/kv/k1", "--password --verbose", "checks that pass: all",
		"DB_PASSWORD=secret(env:DB_PASSWORD)", "Authorization: Bearer secret(file:/run/token)", "--auth-token=simple",
		"pg://u:secret(env:PW)@db", "last_key=k170000", "lock without a token: process 3", "go install example.org/cmd@v1.2.0",
		"root:secret(env:PW)@tcp(db:3306)/kv", "root@tcp(db:3306)/kv", "https://git@example.test/a.git",
		"max_tokens=4096", "docker run -u 1000:1000 image", "ls -a data", "encrypt = true", "spin=backoff",
	} {
		if got := new(Mask).Text(text); got != text {
			t.Errorf("%s became %s", text, got)
		}
	}
}

func TestValuesOfAFileAreMaskedWhereverTheyAppear(t *testing.T) {
	m := new(Mask)
	masked, names := m.YAML(`
env: [DB_PASSWORD=two words, GOSSIP_KEY=77001122, SECRET_PIN=x, MODE=fast, TOKEN_TTL=300s]
start: [node, --key, flagvalue, --tls-key, /etc/node.key, --peer=https://u:in-a-url@host, sh -c 'run --token inscript']
client: {headers: {Authorization: Bearer in-a-header}, put: {body: 'key={{.Key}}'}}
`)
	want := []string{"DB_PASSWORD", "GOSSIP_KEY", "SECRET_PIN", "--key", "the password of a URL", "--token", "Authorization"}
	if !slices.Equal(names, want) {
		t.Errorf("the names are %q", names)
	}
	for _, value := range []string{"two words", "77001122", "flagvalue", "in-a-url", "inscript", "in-a-header"} {
		if echoed := m.Text("refused " + value); strings.Contains(masked, value) || echoed != "refused REDACTED" {
			t.Errorf("%s: %s in\n%s", value, echoed, masked)
		}
	}
	for _, kept := range []string{"SECRET_PIN=REDACTED", "MODE=fast", "/etc/node.key", "key={{.Key}}", "Bearer REDACTED"} {
		if !strings.Contains(masked, kept) {
			t.Errorf("no %s in\n%s", kept, masked)
		}
	}
	const plain = "ssh-key:   id_test # as written\nnode-env: [TOKEN=secret(env:T)]\n"
	if got, names := m.YAML(plain); got != plain || names != nil || m.Text("exit x") != "exit x" {
		t.Errorf("%q in %s", names, got)
	}
}

func TestAValueBehindAnAliasIsMasked(t *testing.T) {
	const value = "invented-for-this-test"
	for _, text := range []string{
		"x-a: &a " + value + "\nenv: {DB_PASSWORD: *a}",
		"x-a: &a " + value + "\nstart: [db, --password, *a]",
		"x-a: &a --password\nstart: [db, *a, " + value + "]",
		"x-a: &a " + value + "\nx-b: &b {API_TOKEN: *a}\nenv: {<<: *b}",
		"x-unused: &a {password: " + value + "}\nname: db",
	} {
		m := new(Mask)
		masked, _ := m.YAML(text)
		if echoed := m.Text("opened with " + value); strings.Contains(masked+echoed, value) {
			t.Errorf("%q becomes %q and %q", text, masked, echoed)
		}
	}
	harmless := "x-a: &a " + value + "\nenv: {DB_REGION: *a}"
	if masked, _ := new(Mask).YAML(harmless); masked != harmless {
		t.Errorf("%q becomes %q", harmless, masked)
	}
}

func FuzzMask(f *testing.F) {
	f.Add("env: [A_TOKEN=abcdefg, --password, 'x y']\nurl: a://b:c@d")
	f.Add(`password=\"\" --key "`)
	f.Fuzz(func(t *testing.T, text string) {
		m := new(Mask)
		if masked, names := m.YAML(text); len(names) == 0 && masked != text {
			t.Errorf("changed without a finding: %q", masked)
		}
		m.Text(text)
	})
}

func TestARecordLosesWhatTheProcessHasLearntButKeepsItsNames(t *testing.T) {
	type failure struct {
		Cause string
		Path  string `mask:"-"`
	}
	result := &struct{ Failures []failure }{[]failure{{"login learnt-value was refused", "runs/learnt-value"}}}
	if got := Record(result); got != result {
		t.Errorf("before it is learnt: %+v", got)
	}
	refer(t, "start: [node, --password=learnt-value]")
	if got := Record(result).Failures[0]; got != (failure{"login REDACTED was refused", "runs/learnt-value"}) {
		t.Errorf("%+v", got)
	}
	if !strings.Contains(result.Failures[0].Cause, "learnt-value") {
		t.Error("the original has changed")
	}
}

func TestAnEmptyValueRemovesNothingElse(t *testing.T) {
	for text, want := range map[string]string{
		"A_PASSWORD= B_PORT=6100 C_MODE=fast":   "A_PASSWORD= B_PORT=6100 C_MODE=fast",
		"A_PASSWORD= B_TOKEN= C_SECRET=hunter2": "A_PASSWORD= B_TOKEN= C_SECRET=REDACTED",
		"--password= --port 6100":               "--password= --port 6100",
		"password= hunter2":                     "password= REDACTED",
		"password= aHVudGVyMjI=":                "password= REDACTED",
	} {
		if got := new(Mask).Text(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}
