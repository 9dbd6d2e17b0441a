package docker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/pkg/stdcopy"

	"github.com/capsize-raft/capsize/clusters"
	hosts "github.com/capsize-raft/capsize/internal/clusters/ssh"
)

// nodeDir is the run's directory in a container of the user's image.
const nodeDir = "/capsize/node"

// userImage is an image of the system under test. It may have nothing but the system's program.
type userImage struct {
	clusters.Image
	id       string // its tag may move to another image during the run
	platform clusters.Platform
	agent    []string // the command line in a container
	files    []byte   // an archive with nodeDir and the agent
}

// Image implements [clusters.Imager]. It is empty without [Options].Agent.
func (c *Cluster) Image() clusters.Image {
	if c.image == nil {
		return clusters.Image{}
	}
	return c.image.Image
}

// readImage reads how the image starts its program, and finds the agent for it.
func (c *Cluster) readImage(ctx context.Context) error {
	name := c.options.Image
	if err := c.engine.checkImage(ctx, name); errors.Is(err, errNoImage) {
		return fmt.Errorf("%w; pull or build it, for example with the install command of the system file", err)
	} else if err != nil {
		return err
	}
	id, image, err := c.engine.inspect(ctx, name)
	if err != nil {
		return err
	}
	c.image = &userImage{Image: image, id: id, platform: clusters.Platform{OS: "linux", Arch: c.engine.version.Arch}}
	local, err := c.options.Agent(ctx, c.image.platform)
	if err != nil {
		return err
	}
	program, err := os.ReadFile(local[0])
	if err != nil {
		return err
	}
	c.image.agent = append([]string{nodeDir + "/agent"}, local[1:]...)
	c.image.files, err = archiveOf([]archivedFile{
		{"capsize/", 0o755, nil},
		{nodeDir[1:] + "/", 0o777, nil}, // the image's user creates the data there
		{c.image.agent[0][1:], 0o755, program},
	})
	return err
}

// streamTo returns the way into a container through the engine. The agent runs as root, whoever the image's user is,
// because only root has the capabilities of the container.
func (c *Cluster) streamTo(n *node) *hosts.Stream {
	stream := &hosts.Stream{Platform: c.image.platform}
	options := container.ExecOptions{
		Cmd: append(slices.Clone(c.image.agent), "host"), User: "0:0", AttachStdin: true, AttachStdout: true,
		AttachStderr: true,
	}
	// The agent learns the address of clients from the variable that sshd would set. This socket sends nothing.
	if route, err := net.Dial("udp", net.JoinHostPort(n.address, "22")); err == nil {
		stream.Direct = !c.published
		if stream.Direct {
			options.Env = []string{fmt.Sprintf("SSH_CONNECTION=%s 0 %s 0", route.LocalAddr().(*net.UDPAddr).IP, n.address)}
		}
		_ = route.Close()
	}
	stream.Open = func(ctx context.Context) (io.ReadWriteCloser, error) { return c.execute(ctx, n, options) }
	return stream
}

// execute starts a program in a container, like docker exec -i.
func (c *Cluster) execute(ctx context.Context, n *node, options container.ExecOptions) (io.ReadWriteCloser, error) {
	ctx, cancel := context.WithTimeout(ctx, createLimit)
	defer cancel()
	made, err := c.engine.ContainerExecCreate(ctx, n.container, options)
	if err != nil {
		return nil, fmt.Errorf("start the agent: %w", late(err))
	}
	attached, err := c.engine.ContainerExecAttach(ctx, made.ID, container.ExecAttachOptions{})
	if err != nil {
		return nil, fmt.Errorf("attach to the agent: %w", late(err))
	}
	out, stdout := io.Pipe()
	go func() { // ends with the program, or with Close
		var stderr clusters.Tail
		_, err := stdcopy.StdCopy(stdout, &stderr, attached.Reader)
		if err == nil {
			err = io.EOF
		}
		stdout.CloseWithError(clusters.WithStderr(err, stderr.String()))
	}()
	return execStream{out, attached.Conn}, nil
}

// execStream is the standard output and input of a program in a container.
type execStream struct {
	*io.PipeReader
	in net.Conn
}

func (s execStream) Write(b []byte) (int, error) { return s.in.Write(b) }
func (s execStream) Close() error                { return errors.Join(s.PipeReader.Close(), s.in.Close()) }
