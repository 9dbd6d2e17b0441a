package docker

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func withoutContexts(t *testing.T) {
	testenv.Slow(t)
	if _, err := exec.LookPath("docker"); err != nil {
		t.Skip(err)
	}
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	setOrUnset(t, "DOCKER_HOST", "")
	setOrUnset(t, "DOCKER_CONTEXT", "")
}

// setOrUnset removes a variable whose value is empty, because the docker command of version 20.10 ignores its contexts
// if DOCKER_HOST is set at all.
func setOrUnset(t *testing.T, name, value string) {
	t.Setenv(name, value)
	if value == "" {
		_ = os.Unsetenv(name) // the name is valid
	}
}

func TestTheEngineIsThatOfTheDockerCommand(t *testing.T) {
	withoutContexts(t)
	for _, name := range []string{"current", "named"} {
		docker(t, "context", "create", name, "--docker", "host=unix:///nonexistent/"+name)
	}
	docker(t, "context", "use", "current")
	for _, c := range []struct{ context, host, want string }{
		{"", "", "/nonexistent/current"}, {"named", "", "/nonexistent/named"}, {"", "unix:///nonexistent/host", "/nonexistent/host"},
		{"gone", "", `"gone"`},
	} {
		setOrUnset(t, "DOCKER_CONTEXT", c.context)
		setOrUnset(t, "DOCKER_HOST", c.host)
		witness, _ := exec.Command("docker", "ps").CombinedOutput()
		if _, err := connect(t.Context()); !strings.Contains(fmt.Sprint(err), c.want) || !strings.Contains(string(witness), c.want) {
			t.Errorf("%v: %v; docker: %s", c, err, witness)
		}
	}
}

func TestAnEngineBehindTLSNeedsAnImageForItsProcessor(t *testing.T) {
	withoutContexts(t)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, image, _ := strings.Cut(r.URL.Path, "/images/")
		processor := strings.TrimPrefix(strings.TrimSuffix(image, "/json"), "undescribed")
		fmt.Fprintf(w, `{"Arch": "arm64", "Architecture": %q}`, processor)
	}))
	defer server.Close()
	authority := write(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	docker(t, "context", "create", "far", "--docker", "host=tcp://"+server.Listener.Addr().String()+",ca="+authority)
	t.Setenv("DOCKER_CONTEXT", "far")
	engine, err := connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for image, want := range map[string]string{
		"arm64": "<nil>", "amd64": "for its processor, arm64, only one for amd64", "undescribed": "for its processor, arm64",
	} {
		c := &Cluster{engine: engine, options: Options{Image: image}}
		if err := c.findImage(t.Context()); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", image, err)
		}
		if _, err := Inspect(t.Context(), image); (err != nil) != (image == "undescribed") {
			t.Errorf("inspect %s: %v", image, err)
		}
	}
}

func TestDockerPublishesOnlySSHAndOnlyOnLoopback(t *testing.T) {
	c := &Cluster{options: options(newRun(), 1), id: newID(), sysctl: maxRetransmitInterval, engine: needEngine(t), published: true}
	if err := c.create(t.Context()); err != nil {
		t.Fatal(err, c.remove(t.Context()))
	}
	if got, want := docker(t, "port", c.nodes[0].container), fmt.Sprint("22/tcp -> 127.0.0.1:", c.nodes[0].publishedPort); got != want {
		t.Errorf("published %s, want %s", got, want)
	}
	if near := c.Dial(clusters.Client, "n1", "peer"); c.Listen("n1", "peer") != c.nodes[0].address+":7070" || !strings.HasPrefix(near, loopback) {
		t.Errorf("the node binds %s, and clients connect to %s", c.Listen("n1", "peer"), near)
	}
	if got := c.Condition(t.Context(), "n1"); !strings.Contains(got, "is running, and "+loopback) {
		t.Error(got)
	}
	if err := c.Close(t.Context()); err != nil || hasBridge(c.network) {
		t.Errorf("the bridge remains: %v", err)
	}
}
