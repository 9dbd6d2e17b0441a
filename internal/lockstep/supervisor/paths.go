//go:build linux && amd64

package supervisor

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/lockstep/job"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

// This file looks at the directories of the machine in place of the first program, whose threads would otherwise run in
// an order that depends on what is there.

// createLinks creates [job.Job.Links].
func (s *supervisor) createLinks() error {
	err := os.Mkdir(job.LinkRoot, 0o755)
	for _, name := range slices.Sorted(maps.Keys(s.job.Links)) {
		err = errors.Join(err, os.Symlink(s.job.Links[name], filepath.Join(job.LinkRoot, name)))
	}
	if err != nil {
		return fmt.Errorf("it cannot create its links: %w", err)
	}
	return nil
}

// answerAboutPath answers the requests of package guest whose data is a [guest.Path].
func (s *supervisor) answerAboutPath(t *thread, kind uint64, number int64, address uint64) bool {
	buffer := t.Load[guest.Path](address)
	path := unix.ByteSliceToString(buffer[:])
	switch kind {
	case guest.FollowLogAt:
		s.followLog(t.process, int(number), path)
	case guest.AskIfPrivate:
		if !isInPrivateMemory(path) {
			return t.fail(unix.EXDEV)
		}
	case guest.FindProgram:
		found := s.findProgram(path)
		if found == "" {
			return t.fail(unix.ENOENT)
		}
		t.Write(address, append([]byte(found), 0))
	case guest.FindState:
		found := s.findState(path)
		if len(found) == 0 {
			return t.fail(unix.ENOENT)
		}
		t.Write(address, append([]byte(strings.Join(found, "\n")), 0))
	}
	return t.answer(0)
}

// findProgram returns the first executable file of that name in the PATH of the job, or "".
func (s *supervisor) findProgram(name string) string {
	for _, variable := range s.job.Env {
		list, isPath := strings.CutPrefix(variable, "PATH=")
		if !isPath {
			continue
		}
		for _, dir := range filepath.SplitList(list) {
			path := filepath.Join(dir, name)
			if _, err := exec.LookPath(path); err == nil && filepath.IsAbs(path) && len(path) < len(guest.Path{}) {
				return path
			}
		}
	}
	return ""
}

// findState implements [guest.SharedState]. It returns as many files as fit into a [guest.Path].
func (s *supervisor) findState(place string) (found []string) {
	place, err := filepath.EvalSymlinks(place)
	if err != nil {
		return nil
	}
	room := len(guest.Path{})
	isSkipped := func(dir string) bool { return dir == "/proc" || dir == "/sys" || isInPrivateMemory(dir) }
	keyscan.VisitFiles(place, isSkipped, func(path string) {
		_, isChanged := s.files.stamps[inodeAt(unix.AT_FDCWD, path, 0)]
		if isChanged && len(path) < room && keyscan.FileHasReadyKey(path) {
			found = append(found, path)
			room -= len(path) + 1
		}
	})
	return found
}

// isInPrivateMemory reports whether a file is, or would be created, on one of the file systems that end with the run.
func isInPrivateMemory(path string) bool {
	if strings.HasPrefix(path, job.Root+"/") { // it may be on FUSE, whose server is stopped
		return true
	}
	var file unix.Stat_t
	for unix.Stat(path, &file) != nil && path != filepath.Dir(path) {
		path = filepath.Dir(path)
	}
	return slices.ContainsFunc([]string{"/run", "/tmp", "/dev/shm"}, func(dir string) bool {
		var own, parent unix.Stat_t
		isMount := unix.Stat(dir, &own) == nil && unix.Stat(filepath.Dir(dir), &parent) == nil && own.Dev != parent.Dev
		return isMount && own.Dev == file.Dev
	})
}
