package docker

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/build"
	"github.com/docker/docker/api/types/image"

	"github.com/capsize-raft/capsize/internal/clusters/scratch"
)

//go:embed node.Dockerfile
var dockerfile []byte

const (
	nodeImage     = "capsize-node:1" // the default of plans, and the only image that is built on demand
	pulledBase    = "debian:bookworm-slim"
	bootstrapBase = "capsize-base:bookworm" // replaces pulledBase if no registry answers
	packages      = "openssh-server iproute2 procps nftables ca-certificates"
	labelRecipe   = "capsize.recipe" // a digest of the Dockerfile and the packages

	pullStallLimit = 20 * time.Second // without a message of the engine
	reportEvery    = 5 * time.Second
)

// imageBuilder builds the image of the nodes through the engine's API, so it needs no docker command and works with
// remote engines.
type imageBuilder struct {
	engine *engine
	say    func(format string, args ...any)
}

// BuildImage builds the default image of the nodes, unless it is up to date and force is false. It reports its progress
// to say.
func BuildImage(ctx context.Context, force bool, say func(format string, args ...any)) error {
	engine, err := connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = engine.Close() }() // only closes connections
	found, err := engine.ImageInspect(ctx, nodeImage)
	if err == nil && !force && found.Config != nil && found.Config.Labels[labelRecipe] == recipe() {
		say("%s is up to date", nodeImage)
		return nil
	}
	return imageBuilder{engine, say}.build(ctx, nodeImage)
}

func recipe() string {
	return fmt.Sprintf("%.8x", sha256.Sum256(append([]byte(packages), dockerfile...)))
}

// findImage checks that the engine has the image of the cluster, and builds the default one if it is missing.
func (c *Cluster) findImage(ctx context.Context) error {
	name := c.options.Image
	err := c.engine.checkImage(ctx, name)
	switch {
	case !errors.Is(err, errNoImage):
		return err
	case name != nodeImage:
		return fmt.Errorf("%w; pull or build it, or omit --image for the default, which the checker builds", err)
	}
	say := c.options.Say
	if say == nil {
		say = func(string, ...any) {}
	}
	return imageBuilder{c.engine, say}.build(ctx, name)
}

var errNoImage = errors.New("the engine has no image")

// checkImage returns errNoImage if an image is missing or for another processor: an emulator supports neither ptrace
// nor the netlink sockets of the packet filter.
func (e *engine) checkImage(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, engineLimit)
	defer cancel()
	found, err := e.ImageInspect(ctx, name)
	switch has, want := found.Architecture, e.version.Arch; {
	case errdefs.IsNotFound(err):
		return fmt.Errorf("%w %s", errNoImage, name)
	case err != nil:
		return fmt.Errorf("image %s: %w", name, err)
	case has == "": // the containerd store describes no platform of an image that it has only for other ones
		return fmt.Errorf("%w %s for its processor, %s", errNoImage, name, want)
	case want != "" && has != want:
		return fmt.Errorf("%w %s for its processor, %s, only one for %s", errNoImage, name, want, has)
	}
	return nil
}

func (b imageBuilder) build(ctx context.Context, name string) error {
	began := time.Now()
	b.say("building the image %s, which is needed once and takes a minute or two", name)
	base, err := b.base(ctx)
	if err == nil {
		err = b.buildOn(ctx, base, name)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		return fmt.Errorf("build the image %s: %w", name, err)
	}
	b.say("built %s from %s in %s", name, base, time.Since(began).Round(time.Second))
	return nil
}

// base returns an image of Debian that the engine has, has pulled, or has imported from this machine.
func (b imageBuilder) base(ctx context.Context) (string, error) {
	for _, name := range []string{pulledBase, bootstrapBase} {
		if err := b.engine.checkImage(ctx, name); !errors.Is(err, errNoImage) {
			return name, err
		}
	}
	b.say("pulling %s", pulledBase)
	notPulled := b.pull(ctx)
	if notPulled == nil || ctx.Err() != nil {
		return pulledBase, notPulled
	}
	if _, err := exec.LookPath("mmdebstrap"); err != nil {
		return "", fmt.Errorf("pull %s: %w; get that image with docker pull or docker load, or install mmdebstrap, "+
			"which makes one from Debian's packages", pulledBase, notPulled)
	}
	b.say("the pull failed (%v), so mmdebstrap makes %s from Debian's packages", notPulled, bootstrapBase)
	return bootstrapBase, b.bootstrap(ctx, bootstrapBase)
}

func (b imageBuilder) pull(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(pullStallLimit, func() { cancel(fmt.Errorf("no progress for %s", pullStallLimit)) })
	defer stalled.Stop()
	messages, err := b.engine.ImagePull(ctx, pulledBase, image.PullOptions{})
	if err == nil {
		err = b.follow(messages, func() { stalled.Reset(pullStallLimit) })
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// bootstrap makes a root file system on this machine, and imports it as an image.
func (b imageBuilder) bootstrap(ctx context.Context, name string) error {
	work, err := scratch.New(os.TempDir(), "capsize-image-")
	if err != nil {
		return err
	}
	defer func() { _ = work.Remove() }() // the next build removes what remains
	path := filepath.Join(work.Path, "base.tar")
	command := exec.CommandContext(ctx, "mmdebstrap", "--variant=minbase", "--include="+packages,
		`--customize-hook=rm -f "$1"/etc/ssh/ssh_host_*`, // no layer may contain a key
		"--dpkgopt=path-exclude=/usr/share/man/*", "--dpkgopt=path-exclude=/usr/share/info/*",
		"--dpkgopt=path-exclude=/usr/share/locale/*", "--dpkgopt=path-exclude=/usr/share/doc/*",
		"--dpkgopt=path-include=/usr/share/doc/*/copyright", "bookworm", path)
	// It has mounted file systems, which it removes after an interrupt but not after a kill.
	command.Cancel = func() error { return command.Process.Signal(os.Interrupt) }
	output := &buildLog{say: b.say}
	command.Stdout, command.Stderr = output, output
	if err := command.Run(); err != nil {
		return output.explain(fmt.Errorf("mmdebstrap, which needs root or subordinate user IDs: %w", err))
	}
	archive, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = archive.Close() }() // only read
	source := image.ImportSource{Source: archive, SourceName: "-"}
	messages, err := b.engine.ImageImport(ctx, source, name, image.ImportOptions{Changes: []string{`CMD ["bash"]`}})
	if err != nil {
		return fmt.Errorf("import %s: %w", name, err)
	}
	return b.follow(messages, func() {})
}

func (b imageBuilder) buildOn(ctx context.Context, base, name string) error {
	files, err := archiveOf([]archivedFile{{"Dockerfile", 0o644, dockerfile}})
	if err != nil {
		return err
	}
	response, err := b.engine.ImageBuild(ctx, bytes.NewReader(files), build.ImageBuildOptions{
		Tags: []string{name}, Labels: map[string]string{labelRecipe: recipe()}, Remove: true, ForceRemove: true,
		BuildArgs: map[string]*string{"BASE": &base, "PACKAGES": new(packages)},
	})
	if err != nil {
		return err
	}
	return b.follow(response.Body, func() {})
}

// follow reads the messages of a pull, an import or a build to their end, and calls received for each. The engine
// reports a failure as a message, after the status 200.
func (b imageBuilder) follow(messages io.ReadCloser, received func()) error {
	defer func() { _ = messages.Close() }() // only read
	output := &buildLog{say: b.say}
	for decoder := json.NewDecoder(messages); ; received() {
		var message struct {
			Stream, Status, Progress string
			ErrorDetail              *struct{ Message string }
		}
		switch err := decoder.Decode(&message); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return output.explain(err)
		case message.ErrorDetail != nil:
			return output.explain(errors.New(message.ErrorDetail.Message))
		case message.Status != "":
			message.Stream = message.Status + " " + message.Progress + "\n"
		}
		_, _ = output.Write([]byte(message.Stream)) // it cannot fail
	}
}

// buildLog shows a line of output every few seconds, and keeps the last lines for an error.
type buildLog struct {
	say   func(format string, args ...any)
	last  []string
	shown time.Time
}

func (l *buildLog) Write(text []byte) (int, error) {
	const linesKept = 10
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		l.last = append(l.last[max(0, len(l.last)+1-linesKept):], line)
		if time.Since(l.shown) >= reportEvery {
			l.shown = time.Now()
			l.say("  %.100s", line)
		}
	}
	return len(text), nil
}

func (l *buildLog) explain(err error) error {
	if len(l.last) == 0 {
		return err
	}
	return fmt.Errorf("%w, after this output:\n%s", err, strings.Join(l.last, "\n"))
}
