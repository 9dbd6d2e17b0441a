package command

import (
	"strings"
	"testing"
)

func TestOnlyARequestThatCarriesItsIDMayBeRepeated(t *testing.T) {
	const file = `
name: store
ports: {client: {number: 8000}}
start: [./node]
client:
  get: {method: GET, path: "/kv?id={{.Request}}", answers: [{status: 200, means: ok, value: body}]}
  put: {method: PUT, answers: [{status: 200, means: ok}], PUT_KEYS}
`
	const stated, rejected = "removes-duplicates: true", "no request can be repeated"
	for name, c := range map[string]struct{ statement, keys, wantErr string }{
		"in the path":           {stated, `path: "/kv?id={{.Request}}"`, ""},
		"in the body":           {stated, `path: /kv, body: "{{json .Request}}"`, ""},
		"in a header":           {stated, `path: /kv, headers: {Id: "{{.Request}}"}`, ""},
		"without the statement": {"", `path: "/kv?id={{.Request}}"`, ""},
		"only as text":          {stated, `path: "/kv.Request/{{.Key}}"`, rejected},
		"after a step":          {stated, `path: "/kv?id={{.Request}}", before: [{method: POST, path: /login}]`, rejected},
	} {
		t.Run(name, func(t *testing.T) {
			spec, err := Parse("store.yaml", []byte(strings.Replace(file, "PUT_KEYS", c.keys, 1)+c.statement), ".")
			if c.wantErr != "" {
				if err == nil || !strings.Contains(err.Error(), c.wantErr) {
					t.Errorf("the error is %v, want %q", err, c.wantErr)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if put, get := spec.Client.Put.isRepeatable, spec.Client.Get.isRepeatable; put != (c.statement != "") || get {
				t.Errorf("put is repeatable: %t, and get: %t", put, get)
			}
		})
	}
}
