package tree

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// RunAs makes a command run as a user: see [clusters.Process].User. Its Env and SysProcAttr must be set.
func RunAs(command *exec.Cmd, name string) error {
	if name == "" {
		return nil
	}
	credential, home, err := lookUp(name)
	if err != nil {
		return err
	}
	command.SysProcAttr.Credential = credential
	// The engine has set the home of the agent's user, unless the image has a HOME of its own.
	if at := slices.IndexFunc(command.Env, func(v string) bool { return v == "HOME=/root" || v == "HOME=/" }); at >= 0 {
		command.Env[at] = "HOME=" + home
	}
	return nil
}

// GiveTo makes a user the owner of a directory and of the files that the agent has put there, such as copies of damaged
// files. It does nothing without a user or a directory.
func GiveTo(name, dir string) error {
	if name == "" || dir == "" {
		return nil
	}
	owner, _, err := lookUp(name)
	if err != nil {
		return err
	}
	err = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
	if errors.Is(err, fs.ErrNotExist) { // the program creates it
		return nil
	}
	return err
}

// lookUp resolves a user as a container engine does: a number needs no entry in /etc/passwd, and its group is 0 then.
func lookUp(text string) (_ *syscall.Credential, home string, err error) {
	name, group, hasGroup := strings.Cut(text, ":")
	account, err := user.Lookup(name)
	if _, isNumber := parseID(name); isNumber {
		if account, err = user.LookupId(name); err != nil {
			account = &user.User{Uid: name, Gid: "0", HomeDir: "/"}
			err = nil
		}
	}
	if err != nil {
		return nil, "", fmt.Errorf("find the user %s: %w", name, err)
	}
	credential := new(syscall.Credential)
	if !hasGroup {
		group = account.Gid
		others, _ := account.GroupIds() // there are none without /etc/group
		for _, other := range others {
			if id, ok := parseID(other); ok {
				credential.Groups = append(credential.Groups, id)
			}
		}
	} else if _, isNumber := parseID(group); !isNumber {
		found, err := user.LookupGroup(group)
		if err != nil {
			return nil, "", fmt.Errorf("find the group %s: %w", group, err)
		}
		group = found.Gid
	}
	credential.Uid, _ = parseID(account.Uid)
	credential.Gid, _ = parseID(group)
	return credential, account.HomeDir, nil
}

func parseID(text string) (id uint32, ok bool) {
	number, err := strconv.ParseUint(text, 10, 32)
	return uint32(number), err == nil
}
