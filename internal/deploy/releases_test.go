package deploy

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
)

func TestAProcessUsesTheFilesOfItsRelease(t *testing.T) {
	in := &installedRelease{dir: "releases/1", names: []string{"node", "node.jar", "lib"}}
	for before, want := range map[string]string{
		"/h/n1/node":                    "/h/n1/releases/1/node",
		"x /h/n1/node":                  "x /h/n1/releases/1/node",
		"x --path=/h/n1/lib:/usr":       "x --path=/h/n1/releases/1/lib:/usr",
		"java -jar node.jar":            "java -jar /h/n1/releases/1/node.jar",
		"x ./node":                      "x /h/n1/releases/1/node",
		"x --name node":                 "x --name node",
		"x --data /h/n1/node-data":      "x --data /h/n1/node-data",
		"x --data /h/n1/data":           "x --data /h/n1/data",
		"x --log /h/n1/library/a.log":   "x --log /h/n1/library/a.log",
		"x --other /h/n12/node":         "x --other /h/n12/node",
		"x http://node.example.org/lib": "x http://node.example.org/lib",
	} {
		process := clusters.Process{Argv: strings.Fields(before), Env: []string{"A=/h/n1/lib"}}
		got := in.relocate(process, "/h/n1")
		if text := strings.Join(got.Argv, " "); text != want || got.Env[0] != "A=/h/n1/releases/1/lib" {
			t.Errorf("%s: %s, want %s; %s", before, text, want, got.Env)
		}
	}
}
