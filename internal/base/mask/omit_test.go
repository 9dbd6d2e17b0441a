package mask

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/secrets"
)

func TestAReportOmitsTheValuesThatAreNoSettings(t *testing.T) {
	const settings = `
env: [MODE=fast, GOGC=100, PEER=10.0.0.1:7000, DIR=/var/lib/Zq8v77aB]
start: [./node, --election-timeout=300ms, --cluster-name=my-first-cluster, '--id={{.Node}}']
client: {headers: {Content-Type: application/json}, get: {path: '/v1/kv/{{path .Key}}?consistency=strong'}}
`
	if shown, hasOmitted := new(Mask).Omit(settings); hasOmitted || shown != settings {
		t.Errorf("the settings are shown as\n%s", shown)
	}
	for _, text := range []string{
		"env: [GOSSIP=☠]", "start: [./node, --seal=☠]", "start: [./node, -z, ☠]", "node-env: [LICENCE=☠]",
		"client: {headers: {X-Tenant: ☠}}", "client: {get: {path: '/kv/{{.Key}}?sig=☠'}}", `client: {put: {body: '{"otp": "☠"}'}}`,
	} {
		const value = "Zq8v77aBx1kP"
		m := new(Mask)
		shown, hasOmitted := m.Omit(strings.ReplaceAll(text, "☠", value))
		if echoed := m.Text("refused " + value); !hasOmitted || strings.Contains(shown+echoed, value) {
			t.Errorf("%s is shown as %s, and an error as %s", text, shown, echoed)
		}
	}
}

func TestTheSecretsOfACopiedFileAreHiddenInTheLogs(t *testing.T) {
	for path, c := range map[string]struct {
		text, value string
		isSecret    bool
	}{
		"node.conf":  {"port = 7000\nadmin_password = copied-invented-1\n", "copied-invented-1", true},
		"node.py":    {`TOKEN = "c0piedInv3nted2x"`, "c0piedInv3nted2x", true},
		"key.pem":    {"-----BEGIN PRIVATE KEY-----\nInventedLine1+\nInventedLine2=\n-----END PRIVATE KEY-----", "InventedLine2=", true},
		"ca.pem":     {"-----BEGIN CERTIFICATE-----\nInventedLine3=\n-----END CERTIFICATE-----", "InventedLine3=", false},
		"other.py":   {"token = self.next_token(3)", "self.next_token", false},
		"other.conf": {"cluster = copied-cluster-4\n", "copied-cluster-4", false},
	} {
		found := LearnFile(path, c.text)
		isHidden := !strings.Contains(secrets.Hide("loaded "+c.value), c.value)
		if isHidden != c.isSecret || (len(found) > 0) != c.isSecret {
			t.Errorf("%s: %q were found, and the value is hidden: %t", path, found, isHidden)
		}
	}
}
