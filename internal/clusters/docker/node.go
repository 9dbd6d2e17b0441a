package docker

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/pkg/stdcopy"
	"github.com/docker/go-connections/nat"
	"golang.org/x/crypto/ssh"
)

// node is one container.
type node struct {
	name      string // n1
	container string // capsize-<run>-n1
	address   string
	hostKey   ssh.PublicKey

	publishedPort uint // of sshd on the engine's machine, if the cluster publishes it
}

// filesOf returns an archive of what a container gets before it starts: the agent, or the authorized
// key of the checker and a host key that the checker knows.
func (c *Cluster) filesOf(n *node, authorized []byte) ([]byte, error) {
	if c.image != nil {
		return c.image.files, nil
	}
	private, signer, err := newKey()
	if err != nil {
		return nil, err
	}
	n.hostKey = signer.PublicKey()
	return keyFiles(private, n.hostKey, authorized)
}

// createNode creates and starts a container.
func (c *Cluster) createNode(ctx context.Context, n *node, authorized []byte) error {
	files, err := c.filesOf(n, authorized)
	if err != nil {
		return fmt.Errorf("keys of %s: %w", n.name, err)
	}
	features := features{sysctls: c.sysctls(), disks: c.options.Disks}
	for {
		err := c.launch(ctx, n, files, features)
		if err == nil {
			break
		}
		// The engine may run on another machine, which lacks features of this one.
		switch {
		case features.sysctls != nil && strings.Contains(err.Error(), path.Base(procFile(c.sysctl))):
			features.sysctls = nil
		case features.disks && strings.Contains(err.Error(), fuseDevice):
			features.disks = false
		default:
			return err
		}
		if err := c.discard(ctx, n); err != nil {
			return err
		}
	}
	return c.findAddress(ctx, n)
}

// features are settings that not every engine supports.
type features struct {
	sysctls map[string]string
	disks   bool
}

const (
	fuseDevice          = "/dev/fuse"
	sshPort    nat.Port = "22/tcp"
)

// config returns what a node's container runs.
func (c *Cluster) config(n *node) *container.Config {
	config := &container.Config{Image: c.options.Image, Hostname: n.name, Labels: c.labels()}
	if c.image == nil {
		config.ExposedPorts = nat.PortSet{sshPort: {}}
		return config
	}
	// The agent starts the image's own program, so that it can end and restart it.
	config.Image, config.Entrypoint, config.Cmd = c.image.id, c.image.agent, []string{"idle"}
	config.Healthcheck = &container.HealthConfig{Test: []string{"NONE"}}
	return config
}

// host returns the settings that connect a container with its machine.
func (c *Cluster) host(with features) *container.HostConfig {
	init := true
	host := &container.HostConfig{
		Init:        &init,
		NetworkMode: container.NetworkMode(c.network),
		CapAdd:      []string{"NET_ADMIN"}, // for the agent's packet filter in the container's own network namespace
		Sysctls:     with.sysctls,
	}
	if c.engine.isPodman() { // Docker grants these by default: sshd needs the first two, packet faults the third
		host.CapAdd = append(host.CapAdd, "SYS_CHROOT", "AUDIT_WRITE", "NET_RAW")
	}
	if c.options.Names { // the name of a node that is between two addresses must not be looked up elsewhere
		host.DNS, host.DNSSearch = []string{loopback}, []string{"."}
	}
	// The agent inspects and hooks the processes of another user, and the disk layer inspects its node.
	if c.image != nil || with.disks {
		host.CapAdd = append(host.CapAdd, "SYS_PTRACE")
	}
	if c.image == nil && c.published {
		var free nat.PortBinding // at all addresses, for an engine that is reached by TCP
		if c.engine.machine == loopback {
			free.HostIP = loopback
		}
		host.PortBindings = nat.PortMap{sshPort: {free}}
	}
	if with.disks {
		host.CapAdd = append(host.CapAdd, "SYS_ADMIN") // to mount in the container's own mount namespace
		host.Devices = []container.DeviceMapping{
			{PathOnHost: fuseDevice, PathInContainer: fuseDevice, CgroupPermissions: "rwm"},
		}
		host.SecurityOpt = []string{"apparmor=unconfined"} // Docker's profile forbids all mounts
	}
	return host
}

// launch creates and starts a node's container. After ctx has ended it finishes the current step,
// and starts no other one.
func (c *Cluster) launch(ctx context.Context, n *node, files []byte, with features) error {
	var id string
	steps := []struct {
		what string
		do   func(context.Context) error
	}{
		{"create container", func(ctx context.Context) error {
			made, err := c.engine.ContainerCreate(ctx, c.config(n), c.host(with), &network.NetworkingConfig{
				EndpointsConfig: map[string]*network.EndpointSettings{c.network: {Aliases: c.namesOf(n)}},
			}, nil, n.container)
			id = made.ID
			if err != nil {
				return explain(err)
			}
			return nil
		}},
		{"copy files into", func(ctx context.Context) error {
			return c.engine.CopyToContainer(ctx, id, "/", bytes.NewReader(files), container.CopyToContainerOptions{})
		}},
		{"start", func(ctx context.Context) error {
			return c.engine.ContainerStart(ctx, id, container.StartOptions{})
		}},
	}
	for _, step := range steps {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		stepCtx, cancel := finishCreate(ctx)
		err := step.do(stepCtx)
		cancel()
		if err != nil {
			return fmt.Errorf("%s %s: %w", step.what, n.container, late(err))
		}
	}
	return nil
}

// discard removes a container of this cluster that could not be started.
func (c *Cluster) discard(ctx context.Context, n *node) error {
	ctx, cancel := finishCreate(ctx)
	defer cancel()
	err := c.engine.ContainerRemove(ctx, n.container, container.RemoveOptions{Force: true, RemoveVolumes: true})
	if err != nil && !errdefs.IsNotFound(err) {
		return fmt.Errorf("remove container %s: %w", n.container, err)
	}
	return nil
}

func (c *Cluster) findAddress(ctx context.Context, n *node) error {
	ctx, cancel := context.WithTimeout(ctx, engineLimit)
	defer cancel()
	info, err := c.engine.ContainerInspect(ctx, n.container)
	if err != nil {
		return fmt.Errorf("inspect %s: %w", n.container, err)
	}
	for _, endpoint := range info.NetworkSettings.Networks {
		n.address = endpoint.IPAddress
	}
	if n.address == "" {
		return fmt.Errorf("%s has no address; it is %s%s", n.container, info.State.Status, c.logTail(ctx, n))
	}
	if bindings := info.NetworkSettings.Ports[sshPort]; len(bindings) > 0 {
		port, _ := strconv.ParseUint(bindings[0].HostPort, 10, 16) // 0 is reported below
		n.publishedPort = uint(port)
	}
	if c.published && c.image == nil && n.publishedPort == 0 {
		return fmt.Errorf("the engine has not published the SSH port of %s", n.container)
	}
	return nil
}

// waitForExit waits until a node's container exits, and returns that as an error. It returns nil if
// ctx ends first.
func (c *Cluster) waitForExit(ctx context.Context, n *node) error {
	exits, failures := c.engine.ContainerWait(ctx, n.container, container.WaitConditionNotRunning)
	select {
	case exit := <-exits:
		return fmt.Errorf("%s exited unexpectedly with status %d%s", n.container, exit.StatusCode, c.logTail(ctx, n))
	case err := <-failures:
		if ctx.Err() != nil {
			return nil
		}
		return fmt.Errorf("watch %s: %w", n.container, err)
	}
}

// logTail returns the end of a container's log, as the end of a sentence.
func (c *Cluster) logTail(ctx context.Context, n *node) string {
	ctx, cancel := context.WithTimeout(ctx, engineLimit)
	defer cancel()
	log, err := c.engine.ContainerLogs(ctx, n.container,
		container.LogsOptions{ShowStdout: true, ShowStderr: true, Tail: "5"})
	if err != nil {
		return ", and its log cannot be read: " + err.Error()
	}
	defer func() { _ = log.Close() }() // only read
	var text bytes.Buffer
	if _, err := stdcopy.StdCopy(&text, &text, log); err != nil {
		return ", and its log cannot be read: " + err.Error()
	}
	if text.Len() == 0 {
		return "; its log is empty"
	}
	return "; log: " + strings.TrimSpace(text.String())
}

// sysctls limits TCP's retransmission interval in the containers if the kernel supports that (Linux
// 6.15): otherwise a connection that outlived a partition stays silent for seconds after the heal.
// It checks this machine's kernel, because a rejected setting costs a second start.
func (c *Cluster) sysctls() map[string]string {
	if _, err := os.Stat(procFile(maxRetransmitInterval)); err != nil {
		return nil
	}
	return map[string]string{c.sysctl: "1000"}
}

func procFile(sysctl string) string { return "/proc/sys/" + strings.ReplaceAll(sysctl, ".", "/") }

func newKey() (ed25519.PrivateKey, ssh.Signer, error) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("make a key: %w", err)
	}
	signer, err := ssh.NewSignerFromKey(key)
	if err != nil {
		return nil, nil, fmt.Errorf("make a key: %w", err)
	}
	return key, signer, nil
}

func newID() string { return strings.ToLower(rand.Text()) }

// keyFiles returns an archive with the authorized key of the checker and the host key.
func keyFiles(hostKey ed25519.PrivateKey, public ssh.PublicKey, authorized []byte) ([]byte, error) {
	block, err := ssh.MarshalPrivateKey(hostKey, "")
	if err != nil {
		return nil, err
	}
	return archiveOf([]archivedFile{
		{"root/.ssh/authorized_keys", 0o600, authorized},
		{"etc/ssh/ssh_host_ed25519_key", 0o600, pem.EncodeToMemory(block)},
		{"etc/ssh/ssh_host_ed25519_key.pub", 0o644, ssh.MarshalAuthorizedKey(public)},
	})
}

// archivedFile is a file, or a directory if its name ends with a slash.
type archivedFile struct {
	name string
	mode int64
	data []byte
}

func archiveOf(files []archivedFile) ([]byte, error) {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, file := range files {
		if err := w.WriteHeader(&tar.Header{Name: file.name, Mode: file.mode, Size: int64(len(file.data))}); err != nil {
			return nil, err
		}
		if _, err := w.Write(file.data); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil { // writes the trailer
		return nil, err
	}
	return archive.Bytes(), nil
}
