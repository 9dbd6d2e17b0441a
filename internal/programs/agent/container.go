package agent

// This file has what the agent's program does in a container whose image may have no tools: it
// replaces sshd ([serveSSH]) and is the first process ([idle]).

import (
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	"github.com/capsize-raft/capsize/internal/base/platform"
)

// hostCommand is the argument with which the agent's program calls [serveSSH].
const hostCommand = "host"

const (
	silenceLimit = 2 * time.Minute // the checker sends a keepalive every second
	dialLimit    = 10 * time.Second
	outputDelay  = time.Second // for descendants of a program that has exited to close its output
	notStarted   = 127         // the exit status, as in a shell
)

// serveSSH serves one SSH connection until it ends or falls silent: programs, SFTP and TCP connections. It
// authenticates nobody, because it listens nowhere, and whoever has started it can run any program in the container
// anyway. The caller must exit afterwards, which closes the input of the programs.
func serveSSH(in io.Reader, out io.Writer) error {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // a write returns the error instead
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	signer, err := ssh.NewSignerFromKey(key)
	if err != nil {
		return err
	}
	config := &ssh.ServerConfig{NoClientAuth: true}
	config.AddHostKey(signer)
	_, channels, requests, err := ssh.NewServerConn(stdio{in: in, out: out}, config)
	if err != nil {
		return fmt.Errorf("SSH handshake: %w", err)
	}
	for silence := time.NewTimer(silenceLimit); ; silence.Reset(silenceLimit) {
		select {
		case <-silence.C:
			return fmt.Errorf("the checker was silent for %s", silenceLimit)
		case request, open := <-requests:
			if !open {
				return nil
			}
			_ = request.Reply(false, nil) // any reply answers a keepalive
		case channel, open := <-channels:
			if !open {
				return nil
			}
			go serveChannel(channel) // ends with the channel, or with the program
		}
	}
}

// stdio has the methods of a connection that package ssh calls.
type stdio struct {
	net.Conn
	in  io.Reader
	out io.Writer
}

func (s stdio) Read(b []byte) (int, error)  { return s.in.Read(b) }
func (s stdio) Write(b []byte) (int, error) { return s.out.Write(b) }
func (stdio) Close() error                  { return nil }
func (stdio) RemoteAddr() net.Addr          { return new(net.TCPAddr) }
func (stdio) LocalAddr() net.Addr           { return new(net.TCPAddr) }

// serveChannel ignores the errors of a channel, here and below, because they mean that the client has gone.
func serveChannel(asked ssh.NewChannel) {
	if asked.ChannelType() == "direct-tcpip" {
		forward(asked)
		return
	}
	channel, requests, err := asked.Accept()
	if err != nil {
		return
	}
	var running *exec.Cmd
	for request := range requests {
		switch {
		case request.Type == "subsystem":
			_ = request.Reply(true, nil)
			go serveFiles(channel)
		case request.Type == "exec" && running == nil:
			_ = request.Reply(true, nil)
			running, err = start(channel, request.Payload)
			go finish(channel, running, err)
		case request.Type == "signal" && running != nil:
			_ = platform.Kill(-running.Process.Pid, syscall.SIGKILL) // the checker sends no other; it may have exited
		default:
			_ = request.Reply(false, nil)
		}
	}
}

func serveFiles(channel ssh.Channel) {
	if server, err := sftp.NewServer(channel); err == nil {
		_ = server.Serve()
	}
	_ = channel.Close()
}

// decodeCommand decodes a request for a program (RFC 4254, section 6.5). Its command is an array in JSON: the working
// directory, then the command line.
func decodeCommand(payload []byte) (dir string, argv []string, err error) {
	var request struct{ Command string }
	var words []string
	if ssh.Unmarshal(payload, &request) != nil || json.Unmarshal([]byte(request.Command), &words) != nil ||
		len(words) < 2 {
		return "", nil, fmt.Errorf("command %.100q: want an array of a directory and a command line", request.Command)
	}
	return words[0], words[1:], nil
}

func start(channel ssh.Channel, payload []byte) (*exec.Cmd, error) {
	dir, argv, err := decodeCommand(payload)
	if err != nil {
		return nil, err
	}
	command := exec.Command(argv[0], argv[1:]...)
	command.Dir = dir
	command.Stdout = channel
	command.Stderr = channel.Stderr()
	command.SysProcAttr = platform.OwnSession()
	command.WaitDelay = outputDelay
	in, err := command.StdinPipe() // Wait would wait for the client if the channel were the input
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		return nil, err
	}
	go func() {
		_, _ = io.Copy(in, channel)
		_ = in.Close()
	}()
	return command, nil
}

// finish reports the end of a program, or why it did not start.
func finish(channel ssh.Channel, command *exec.Cmd, failed error) {
	status := notStarted
	if failed != nil {
		_, _ = fmt.Fprintln(channel.Stderr(), failed)
	} else {
		_ = command.Wait()
		status = command.ProcessState.ExitCode() & 0xff
	}
	_, _ = channel.SendRequest("exit-status", false, ssh.Marshal(struct{ Status uint32 }{uint32(status)}))
	_ = channel.Close()
}

// forward connects a channel to a TCP address (RFC 4254, section 7.2).
func forward(asked ssh.NewChannel) {
	var to struct {
		Host   string
		Port   uint32
		Origin []byte `ssh:"rest"`
	}
	var conn net.Conn
	err := ssh.Unmarshal(asked.ExtraData(), &to)
	if err == nil {
		conn, err = net.DialTimeout("tcp", net.JoinHostPort(to.Host, strconv.Itoa(int(to.Port))), dialLimit)
	}
	if err != nil {
		_ = asked.Reject(ssh.ConnectionFailed, err.Error())
		return
	}
	channel, requests, err := asked.Accept()
	if err != nil {
		_ = conn.Close()
		return
	}
	var copies sync.WaitGroup
	copies.Go(func() {
		ssh.DiscardRequests(requests) // until the channel is closed
		_ = conn.Close()
	})
	copies.Go(func() {
		_, _ = io.Copy(conn, channel)
		_ = conn.(*net.TCPConn).CloseWrite()
	})
	_, _ = io.Copy(channel, conn)
	_ = channel.Close()
	copies.Wait()
}
