package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
)

// process is a running server. The caller must kill it.
type process struct {
	cmd   *exec.Cmd
	log   string
	ended chan struct{} // closed at the exit, after err is set
	err   error
}

// start starts a program whose output goes to the file log.
//
// The kernel kills the program if this process dies first. The program has its own process group, so that
// Ctrl-C in a terminal reaches only this process, which then kills it.
func start(argv []string, log string) (*process, error) {
	file, err := os.Create(log)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // the process has its own descriptor
	p := &process{cmd: exec.Command(argv[0], argv[1:]...), log: log, ended: make(chan struct{})}
	p.cmd.Env = environment()
	p.cmd.Stdout, p.cmd.Stderr = file, file
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		p.err = p.cmd.Wait()
		close(p.ended)
	}()
	return p, nil
}

// environment returns this process's environment without variables that etcd would use as flags.
func environment() []string {
	return slices.DeleteFunc(os.Environ(), func(setting string) bool { return strings.HasPrefix(setting, "ETCD_") })
}

// kill kills the process and waits for its exit. Its state is not needed.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have exited already
	<-p.ended
}

// alive returns an error with the end of the log if the process has exited.
func (p *process) alive() error {
	select {
	case <-p.ended:
		log, err := os.ReadFile(p.log)
		return fmt.Errorf("%s exited unexpectedly: %v\n%s", p.cmd.Path, errors.Join(p.err, err), log[max(0, len(log)-2048):])
	default:
		return nil
	}
}
