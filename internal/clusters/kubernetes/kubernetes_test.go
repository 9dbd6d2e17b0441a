package kubernetes

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
	"github.com/capsize-raft/capsize/internal/clusters/remains"
)

var update = flag.Bool("update", false, "write the manifests in testdata, which ci/kubernetes must then validate")

func testOptions(said *[]string) Options {
	return Options{
		Client: kubectl.Client{Context: "tenant", Namespace: "restricted"}, Run: "run", Nodes: 2, Image: "capsize-node:1",
		Ports:      []clusters.Port{{Name: "client", Number: firstLinkPort + 1}, {Name: "peer", Number: 7070, Peer: true}},
		Privileges: Privileged, Links: true, Lifetime: time.Hour, AgentArgs: []string{self.Argument("agent")},
		Agent: func(context.Context, clusters.Platform) (string, error) { return os.Executable() },
		Say:   func(format string, args ...any) { *said = append(*said, fmt.Sprintf(format, args...)) },
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// An API server has checked these files, field by field, and the first against the policy "restricted".
func TestManifestsAreTheValidatedOnes(t *testing.T) {
	for privileges, name := range []string{"restricted", "network", "privileged"} {
		c := &Cluster{options: testOptions(nil)}
		if c.options.Privileges = Privileges(privileges); name != "network" {
			c.options.SystemImage, c.options.Config.User, c.options.StorageClass = "store:1", "1234:root", "fast"
		}
		job := c.job(c.newPod("n1"))
		job["metadata"].(kubectl.Object)["annotations"] = kubectl.Object{kubectl.AnnotationChecker: "host/1/1"}
		got, err := json.MarshalIndent(job, "", " ")
		must(t, err)
		file := "testdata/job-" + name + ".json"
		if *update {
			must(t, os.WriteFile(file, append(got, '\n'), 0o644))
		}
		if want, _ := os.ReadFile(file); string(got)+"\n" != string(want) {
			t.Errorf("the manifest differs from %s; run this test with -update, and then ci/kubernetes:\n%s", file, got)
		}
	}
}

func TestPodsMeetTheDemandsOfTheirNamespaceAndNoOthers(t *testing.T) {
	s := newStandIn(t)
	for namespace, want := range map[string]struct {
		privileges Privileges
		ids        bool
		resources  string
	}{
		"default":                   {Privileged, true, ""},
		"full":                      {Privileged, true, ""},
		"restricted":                {Restricted, true, ""},
		"openshift":                 {Restricted, false, ""},
		"requests":                  {Privileged, true, `"resources":{"limits":{},"requests":{"cpu":"100m","memory":"128Mi"}}`},
		"openshift-requests-limits": {Restricted, false, `"resources":{"limits":{"memory":"1Gi"},"requests":{"cpu":"100m",`},
	} {
		c := &Cluster{options: testOptions(new([]string))}
		c.options.Client.Namespace = namespace
		must(t, c.negotiate(t.Context()))
		data, err := json.Marshal(c.job(c.newPod("n1")))
		must(t, err)
		job := string(data)
		if c.options.Privileges != want.privileges || strings.Contains(job, "runAsGroup") != want.ids ||
			strings.Contains(job, "resources") != (want.resources != "") || !strings.Contains(job, want.resources) {
			t.Errorf("%s: %s: %s", namespace, c.options.Privileges, job)
		}
		if err := s.admit(strings.TrimPrefix(namespace, "full"), job); err != nil {
			t.Errorf("%s refuses the pod of the Job: %v", namespace, err)
		}
	}
	c := &Cluster{options: testOptions(new([]string))}
	c.options.Client.Namespace = "stubborn"
	if err := c.negotiate(t.Context()); err == nil || !strings.Contains(err.Error(), "must specify limits.cpu") {
		t.Errorf("a demand that cannot be met: %v", err)
	}
}

func TestAPodThatCannotStartIsExplainedAndRemoved(t *testing.T) {
	for _, test := range []struct{ status, context, want string }{
		{"no-image", "tenant", "cannot get the image debian:bookworm-slim"},
		{"no-shell", "tenant", `"sh": executable file not found`},
		{"evicted", "tenant", "was evicted (EvictionByEvictionAPI)"},
		{"", "stranger", `User "nobody" cannot`},
	} {
		s, options := newStandIn(t), testOptions(new([]string))
		options.Client.Context = test.context
		must(t, s.write(test.status, "status"))
		_, err := New(t.Context(), options)
		if err == nil || !strings.Contains(err.Error(), test.want) || len(s.jobs("")) > 0 {
			t.Errorf("%+v: %v, with %d Jobs left", test, err, len(s.jobs("")))
		}
		if forbidden := kubectl.Reason(err) == "Forbidden"; forbidden != (test.context == "stranger") {
			t.Errorf("%+v: the reason is %q", test, kubectl.Reason(err))
		}
	}
}

func TestAnInterruptRemovesPodsThatWaitForAMachine(t *testing.T) {
	s := newStandIn(t)
	must(t, s.write("unschedulable", "status"))
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		for ctx.Err() == nil && len(s.jobs("")) < 2 {
			time.Sleep(10 * time.Millisecond)
		}
		cancel()
	}()
	if _, err := New(ctx, testOptions(new([]string))); !errors.Is(err, context.Canceled) || len(s.jobs("")) > 0 {
		t.Errorf("%v, with %d Jobs left", err, len(s.jobs("")))
	}
}

func TestAMissingKubectlIsNamed(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	if _, err := New(t.Context(), testOptions(nil)); !errors.Is(err, exec.ErrNotFound) || !strings.Contains(err.Error(), "install it") {
		t.Error(err)
	}
}

func TestCleanRemovesTheJobsOfEndedCheckers(t *testing.T) {
	s, client := newStandIn(t), testOptions(nil).Client
	for run, checker := range map[string]string{"live": remains.Owner(), "ended": remains.Owner() + "0", "far": "elsewhere/1/1"} {
		metadata := kubectl.Metadata(run, run)
		metadata["annotations"] = kubectl.Object{kubectl.AnnotationChecker: checker}
		must(t, client.Create(t.Context(), kubectl.Object{"metadata": metadata}))
	}
	must(t, client.Create(t.Context(), kubectl.Object{"metadata": kubectl.Object{"name": "foreign"}}))
	for i, want := range [][]string{{"job/ended"}, {"job/far", "job/live"}} {
		if removed, err := Clean(t.Context(), client, i == 1); err != nil || !slices.Equal(removed, want) {
			t.Errorf("removed %v, %v; want %v", removed, err, want)
		}
	}
	if left := s.jobs(""); len(left) != 1 || left[0].Metadata.Name != "foreign" {
		t.Errorf("left %v", left)
	}
}

func TestRestrictedPodsHaveLinksNamesAndVolumesThatOutliveThem(t *testing.T) {
	testenv.Slow(t)
	if err := exec.Command("unshare", "--map-root-user", "--mount", "true").Run(); err != nil {
		t.Skipf("needs user namespaces: %v", err)
	}
	var said []string
	s := newStandIn(t)
	c, err := New(t.Context(), testOptions(&said))
	must(t, err)
	defer func() {
		if err := c.Close(context.Background()); err != nil || len(s.jobs("")) > 0 {
			t.Errorf("%v, with %d Jobs left", err, len(s.jobs("")))
		}
	}()
	if len(said) != 2 || !strings.HasPrefix(said[0], "using restricted pods") || !strings.Contains(said[1], "use debian:") {
		t.Errorf("it said %q", said)
	}
	link := clusters.Link{From: "n2", To: "n1", Listen: fmt.Sprint("127.0.77.3:", firstLinkPort+3), Target: "127.0.77.3:7070"}
	if got := c.Links("n1"); len(got) != 1 || got[0] != link || c.Dial("n2", "n1", "peer") != link.Listen {
		t.Errorf("the links are %v, want %v", got, link)
	}
	run := func(node, script string) string {
		program, err := c.Host(node).Attach(t.Context(), []string{"sh", "-c", script})
		must(t, err)
		out, err := io.ReadAll(program)
		must(t, errors.Join(err, program.Close()))
		return strings.Join(strings.Fields(string(out)), " ")
	}
	must(t, c.Host("n1").Put(t.Context(), c.pod("n1").agent, "agent", 0o755))
	run("n1", "mkdir -m 700 data && echo kept > data/log && ln -s data/log link")
	tunnel := c.Dial(clusters.Client, "n1", "client")

	must(t, c.Readdress(t.Context(), "n1"))
	if got := run("n1", "cat link; stat -c %a data; [ agent -ef "+kubectl.Checker+" ] && echo linked"); got != "kept 700 linked" {
		t.Errorf("the new pod has %q", got)
	}
	if got := run("n2", "grep -w n1 /etc/hosts"); got != "127.0.77.5 n1" || len(s.jobs("")) != 2 {
		t.Errorf("n2 has %q, and there are %d Jobs", got, len(s.jobs("")))
	}
	server, err := net.Listen("tcp", c.Listen("n1", "client"))
	must(t, err)
	client, err := c.DialClient(t.Context(), tunnel)
	must(t, err)
	must(t, errors.Join(client.Close(), server.Close())) // in the other order, the client may find its channel closed

	must(t, s.write("evicted", "status"))
	if got := c.Condition(t.Context(), "n2"); !strings.HasPrefix(got, "its pod capsize-run-n2-4 was evicted") {
		t.Errorf("the condition is %q", got)
	}
}
