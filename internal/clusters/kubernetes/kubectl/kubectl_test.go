package kubectl

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
)

func FuzzPod(f *testing.F) {
	f.Add(`{"status": {"phase": "Failed", "reason": "Evicted", "containerStatuses": [{"state": {"waiting": {}}}]}}`)
	f.Fuzz(func(t *testing.T, text string) {
		var pod Pod
		if json.Unmarshal([]byte(text), &pod) != nil {
			return
		}
		if pod.State(); pod.Metadata.DeletionTimestamp != "" && !errors.As(pod.Err(), new(*lostError)) {
			t.Errorf("a deleted pod is not lost: %v", pod.Err())
		}
	})
}

func TestAStreamEndsWithTheErrorOfKubectl(t *testing.T) {
	dir := t.TempDir()
	script := "#!/bin/sh\necho \"$@\"; echo 'Error from server (NotFound): pods \"p\" not found' >&2; exit 1\n"
	if err := os.WriteFile(filepath.Join(dir, "kubectl"), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	stream, err := Client{"c", "n"}.Exec("p", "node", "true")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = stream.Close() }()
	out, err := io.ReadAll(stream)
	if string(out) != "exec --context=c --namespace=n --stdin --container=node p -- true\n" || Reason(err) != "NotFound" {
		t.Errorf("%q, %v", out, err)
	}
}

func TestTheLoaderTakesOnlyACompleteChecker(t *testing.T) {
	for _, input := range []string{"5\nwhole", "5\nwho", ""} { // the first lacks the confirmation
		dir := t.TempDir()
		receive := exec.Command("sh", "-c", receiveScript, "sh", dir)
		receive.Stdin = strings.NewReader(input)
		if err := receive.Run(); err == nil {
			t.Errorf("%q was accepted", input)
		}
		if left, _ := filepath.Glob(filepath.Join(dir, "*")); len(left) > 0 {
			t.Errorf("%q has left %v", input, left)
		}
	}
	dir := t.TempDir()
	if out, err := exec.Command("sh", "-c", waitScript, "sh", dir, "0").CombinedOutput(); err == nil || !strings.Contains(string(out), "no checker") {
		t.Errorf("without a checker: %v, %q", err, out)
	}
	receive := exec.Command("sh", "-c", receiveScript, "sh", dir)
	in, _ := receive.StdinPipe()
	out, _ := receive.StdoutPipe()
	err := errors.Join(receive.Start(), send(struct {
		io.Reader
		io.Writer
	}{out, in}, func(clusters.Platform) (string, error) { return "loader.go", nil }), receive.Wait())
	if err = errors.Join(err, exec.Command("cmp", "loader.go", filepath.Join(dir, "checker")).Run()); err != nil {
		t.Error(err)
	}
}

func TestOnlyAnImageThatCannotArriveIsAnError(t *testing.T) {
	const image = "registry.test/access-denied:1" // its name says nothing about the pull
	for _, c := range []struct {
		reason, message string
		final           bool
	}{
		{"ErrImagePull", "pull QPS exceeded", false},
		{"ErrImagePull", "failed to copy: 429 Too Many Requests - Server message: toomanyrequests", false},
		{"ErrImagePull", "failed to do request: net/http: TLS handshake timeout", false},
		{"ImagePullBackOff", `Back-off pulling image "` + image + `"`, false},
		{"ErrImagePull", "failed to resolve reference: " + image + ": not found", true},
		{"ErrImagePull", "reading manifest 1: manifest unknown", true},
		{"ImagePullBackOff", "Back-off pulling image: ErrImagePull: pull access denied", true},
		{"ErrImageNeverPull", "is not present with pull policy of Never", true},
		{"InvalidImageName", "invalid reference format", true},
	} {
		status := containerStatus{Image: image}
		status.State.Waiting = &struct{ Reason, Message string }{c.reason, c.message}
		var pod Pod
		pod.Status.InitContainerStatuses = []containerStatus{status}
		err := pod.Err()
		if c.final && !errors.As(err, new(*ImageError)) {
			t.Errorf("%s is waited for: %v", c.message, err)
		}
		if !c.final && (err != nil || !strings.Contains(pod.State(), c.message)) {
			t.Errorf("%s: %v, in the state %q", c.message, err, pod.State())
		}
	}
}
