package command

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/systems"
)

// containers are two nodes of an image, with host names.
type containers struct{ clusters.Cluster }

type container struct{ clusters.Host }

func (container) Dir() string                              { return "/node" }
func (containers) Nodes() []string                         { return []string{"n1", "n2"} }
func (containers) Host(string) clusters.Host               { return container{} }
func (containers) Listen(node, _ string) string            { return "10.0.0." + node[1:] + ":80" }
func (c containers) Dial(_, to, port string) string        { return c.Listen(to, port) }
func (containers) HostName(node string) string             { return node + ".store" }
func (containers) Readdress(context.Context, string) error { return nil }

func (containers) Image() clusters.Image {
	return clusters.Image{Entrypoint: []string{"entry"}, Cmd: []string{"cmd"}, WorkingDir: "/work", User: "store"}
}

func parseWith(keys string) (*Spec, error) {
	const rest = "name: x\nports: {client: {number: 80}}\nclient: {program: [client]}\n"
	return Parse("x.yaml", []byte(rest+keys), "/")
}

func TestAnImageIsStartedAsItSaysUnlessTheFileOverridesThat(t *testing.T) {
	const addresses = `args: ['{{.Listen "client"}}', '{{.Dial "client"}}', '{{(index .Others 0).Dial "client"}}']`
	for keys, want := range map[string][]string{
		"":                                  {"entry", "cmd"},
		"args: ['{{.Dir}}']":                {"entry", "/node"},
		"start: [./other, a]":               {"./other", "a"},
		addresses:                           {"entry", "10.0.0.1:80", "10.0.0.1:80", "10.0.0.2:80"},
		addresses + "\npeers-by-name: true": {"entry", "10.0.0.1:80", "n1.store:80", "n2.store:80"},
	} {
		spec, err := parseWith("image: store:1\n" + keys)
		if err != nil {
			t.Fatal(err)
		}
		process := (&System{spec: spec}).Process(containers{}, "n1")
		if !slices.Equal(process.Argv, want) || process.Dir != "/work" || process.User != "store" {
			t.Errorf("%s: %q in %s as %s, want %q", keys, process.Argv, process.Dir, process.User, want)
		}
	}
}

func TestWithoutContainersThePackageGetsTheArgs(t *testing.T) {
	spec, err := parseWith("image: store:1\npackage: .\nargs: [-v]")
	if err != nil {
		t.Fatal(err)
	}
	withoutImage := struct{ clusters.Cluster }{containers{}}
	if argv := (&System{spec: spec}).Process(withoutImage, "n1").Argv; !slices.Equal(argv, []string{"./x", "-v"}) {
		t.Errorf("the command line is %q", argv)
	}
}

func TestArgsNeedAnEntryPoint(t *testing.T) {
	for keys, want := range map[string]string{
		"":                                  "start: want the command line of a node, or an image",
		"start: [a]\nargs: [b]":             "args: only the entry point",
		"image: i\nstart: [a]\nargs: [b]":   "args: only the entry point",
		"image: i\nargs: ['{{.Misspelt}}']": "args[0]: unknown name .Misspelt",
	} {
		if _, err := parseWith(keys); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", keys, err, want)
		}
	}
}

func TestARedirectMayNameTheLeaderByItsHostName(t *testing.T) {
	if node := systems.NodeAt(containers{}, []clusters.Port{{Name: "client"}}, "http://n2.store:80/key"); node != "n2" {
		t.Errorf("the leader is %q", node)
	}
}

func TestOnlyAnImageHasAbsolutePaths(t *testing.T) {
	spec, err := parseWith("image: i\ndata: /data/\nworking-dir: /app")
	if err != nil {
		t.Fatal(err)
	}
	if process := (&System{spec: spec}).Process(containers{}, "n1"); process.Data != "/data" || process.Dir != "/app" {
		t.Errorf("%+v", process)
	}
	for _, keys := range []string{
		"start: [a]\ndata: /data", "start: [a]\nfiles: [{from: a, to: /a}]", "start: [a]\nworking-dir: /a",
		"image: i\ndata: /", "image: i\ndata: /a/../capsize", "image: i\ndata: /data\ncreates-data: true",
	} {
		if _, err := parseWith(keys); err == nil || !strings.Contains(err.Error(), "absolute") {
			t.Errorf("%q: %v", keys, err)
		}
	}
}

func TestAnAliasLeadsToOneNodeOfAnImage(t *testing.T) {
	for keys, isValid := range map[string]bool{
		"image: i\naliases: {db: n1}": true, "start: [a]\naliases: {db: n1}": false,
		"image: i\naliases: {n1: db}": false, "image: i\naliases: {n1: n2}": false,
	} {
		if _, err := parseWith(keys); (err == nil) != isValid {
			t.Errorf("%q: %v", keys, err)
		}
	}
}
