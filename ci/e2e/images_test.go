package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// loadImage gives the engine an image for the time of a test, and returns its name.
func loadImage(t *testing.T, image testImage) string {
	t.Helper()
	needDocker(t)
	name := fmt.Sprintf("capsize-test:%d-%s", os.Getpid(), strings.ReplaceAll(t.Name(), "/", "-"))
	archive, err := image.Archive(name)
	if err != nil {
		t.Fatal(err)
	}
	load := exec.Command("docker", "load")
	load.Stdin = bytes.NewReader(archive)
	if out, err := load.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() { _ = exec.Command("docker", "image", "rm", name).Run() })
	return name
}

// textFile writes a file for the time of a test, and returns its path.
func textFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func textOf(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// etcdImageFile returns the example of the documentation, with an image of the installed etcd.
func etcdImageFile(t *testing.T) string {
	needProgram(t, "/usr/bin/etcd")
	image := loadImage(t, testImage{
		Programs: map[string]string{"/bin/etcd": "/usr/bin/etcd"}, Cmd: []string{"etcd"}, User: "65532:65532",
	})
	return textFile(t, "etcd.yaml", strings.Replace(textOf(t, "../../docs/examples/etcd-image.yaml"), "my-etcd:latest", image, 1))
}

// buildPrimary builds the store in testdata/primary.
func buildPrimary(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "primary")
	build := exec.Command("go", "build", "-o", program, "./testdata/primary")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return program
}

// primaryFile returns the system file of that store, with other keys in the place of image and args.
func primaryFile(t *testing.T, keys string) string {
	text := textOf(t, "testdata/primary/primary.yaml")
	return textFile(t, "primary.yaml", strings.Replace(text, "image: primary:latest\nargs:", keys, 1))
}

// runSteps runs a schedule of steps in YAML on three nodes, and expects an exit status. A valid run must have injected
// and healed all steps.
func runSteps(t *testing.T, want int, steps []string, args ...string) *checker {
	t.Helper()
	schedule := textFile(t, "steps.yaml", "steps:\n  - {"+strings.Join(steps, "}\n  - {")+"}\n")
	c := newChecker(t, append([]string{"run", "--nodes=3", "--rate=50", "--min-ok=5", "--seed=1", "--schedule=" + schedule}, args...)...)
	if status := c.run(t); status != want {
		t.Fatalf("exit status %d, want %d\n%s", status, want, c.out.String())
	}
	events := history(c.Dir)
	if landed, healed := strings.Count(events, `"phase":"landed"`), strings.Count(events, `"phase":"healed"`); want == 0 &&
		(landed != len(steps) || healed != len(steps)) {
		t.Fatalf("of %d steps %d took effect and %d were healed\n%s", len(steps), landed, healed, c.out.String())
	}
	return c
}

// primaryImage returns an image of that store with a bug, which may be empty.
func primaryImage(t *testing.T, bug string) string {
	return loadImage(t, testImage{
		Programs:   map[string]string{"/opt/store/primary": buildPrimary(t)},
		Files:      map[string]string{"/etc/passwd": "store:x:1234:2345::/home/store:\n"},
		Entrypoint: []string{"./primary"}, Cmd: []string{"--replaced"}, Env: []string{"BUG=" + bug},
		User: "store", WorkingDir: "/opt/store",
	})
}

// The agent, which is root, puts copies in the place of files that only their owner may read.
func TestRestoredFilesBelongToTheUserOfTheImage(t *testing.T) {
	testenv.Nightly(t)
	file := primaryFile(t, "image: "+primaryImage(t, "")+"\nargs:")
	c := runSteps(t, 2, []string{"at: 1s, duration: 1s, fault: file, target: n1, params: {kind: swap}"},
		"--system="+file, "--time-limit=6s")
	if events := history(c.Dir); !strings.Contains(events, "its process serves") || strings.Contains(events, "permission denied") {
		t.Errorf("the store does not read its files\n%s", c.out.String())
	}
}

func TestABrokenStoreInAnImageIsInvalid(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	image := primaryImage(t, "forget")
	file := primaryFile(t, "image: "+image+"\nargs:")
	c := runSteps(t, 1, []string{"at: 1s, duration: 100ms, fault: kill, target: n1"}, "--system="+file, "--time-limit=20s")
	if log := textOf(t, c.runDir(t), "nodes/n1/db.log"); !strings.Contains(log, "user 1234:2345 in /opt/store, home /home/store") {
		t.Errorf("the program does not run as the image says:\n%s", log)
	}
	for _, flag := range []string{"--cluster=local", "--cluster=netns", "--image=other"} {
		refused := newChecker(t, "run", "--system="+file, flag)
		if status := refused.run(t); status != 64 || !strings.Contains(refused.out.String(), "names the image "+image) {
			t.Errorf("%s: exit status %d\n%s", flag, status, refused.out.String())
		}
	}
}

func TestEtcdInAnImageWithoutAShellIsValid(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	runSteps(t, 0, []string{
		"at: 200ms, duration: 100ms, fault: readdress, target: n1",
		"at: 3s, duration: 1s, fault: partition, target: n1",
	}, "--system="+etcdImageFile(t), "--time-limit=6s")
}

// The agent needs no tool of the image, and reaches the processes and files of another user.
func TestEveryKindOfFaultWorksInAnImageWithoutAShell(t *testing.T) {
	testenv.Nightly(t)
	file := etcdImageFile(t)
	var steps []string
	for i, step := range []string{
		"partition, params: {kind: clients}", "packet, params: {kind: duplicate}", "hold", "pause", "term",
		"clock, params: {kind: jump, by: 1h}", `cpu, params: {tighten: "yes"}`,
		"disk, params: {kind: slow}", "power-failure", "kill-at", "readdress",
	} {
		steps = append(steps, fmt.Sprintf("at: %ds, duration: 2s, lane: 1, target: n%d, fault: %s", 1+5*i, 1+i%3, step))
	}
	runSteps(t, 0, steps, "--system="+file, "--time-limit=70s")
	// etcd may not need what the limit withholds, so only the limit itself is certain.
	limited := newChecker(t, "run", "--system="+file, "--nodes=1", "--rate=50", "--time-limit=3s",
		"--schedule="+textFile(t, "files.yaml", "steps: [{at: 100ms, duration: 1s, fault: files}]"))
	if limited.run(t); !strings.Contains(history(limited.Dir), "RLIMIT_NOFILE of pid") {
		t.Errorf("the limit was not set\n%s", limited.out.String())
	}
	// Clients reach the nodes directly if no address can change.
	direct := textFile(t, "direct.yaml", strings.Replace(textOf(t, file), "peers-by-name: true", "", 1))
	runSteps(t, 0, steps[:1], "--system="+direct, "--time-limit=5s")
	for _, command := range []string{"doctor", "conform"} {
		if c := newChecker(t, command, "--system="+file, "--nodes=3"); c.run(t) != 0 {
			t.Errorf("checker %s fails:\n%s", command, c.out.String())
		}
	}
}

// The store never syncs, so it loses its data only if the power failure reaches the volume. Its program is not in the
// image, but is copied to an absolute path, and the nodes reach the first one by an alias.
func TestAPowerFailureReachesAVolumeAtAFixedPath(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	image := loadImage(t, testImage{
		Programs: map[string]string{}, Files: map[string]string{"/etc/passwd": ""}, User: "1234",
		Entrypoint: []string{"/opt/primary"}, Volumes: map[string]struct{}{"/data": {}},
	})
	text := textOf(t, primaryFile(t, "image: "+image+"\nfiles: [{from: "+buildPrimary(t)+", to: /opt/primary}]\nargs:"))
	fixed := strings.NewReplacer("{{.Dir}}", "", "data: data", "data: /data\naliases: {first: n1}",
		`{{(index .Peers 0).Dial "peer"}}`, "first:8090")
	file := textFile(t, "fixed.yaml", fixed.Replace(text))
	runSteps(t, 1, []string{"at: 1s, duration: 100ms, fault: power-failure, target: n1"}, "--system="+file, "--time-limit=3s")
}
