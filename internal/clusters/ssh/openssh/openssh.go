// Package openssh reads what a user of OpenSSH has set up: the configuration, the known hosts,
// private keys and the agent. It changes none of these files.
package openssh

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/usertext"
)

// NoConfig is the name of a configuration file that selects none, as in ssh -F none.
const NoConfig = "none"

const (
	systemConfig = "/etc/ssh/ssh_config"
	configLimit  = 30 * time.Second // Match exec runs commands of the user
)

// Destination is a host as the user names it. The configuration supplies an empty User or Port.
type Destination struct {
	User, Host string
	Port       uint
}

// Settings are the values of ssh_config(5) for one destination, with tokens and ~ expanded.
type Settings struct {
	Destination
	HostKeyAlias     string
	KnownHostsFiles  []string
	IdentityFiles    []string
	CertificateFiles []string
	IdentitiesOnly   bool
	Agent            string // the path of its socket; empty: none
	ProxyJump        []string
	ProxyCommand     string
	// Login is the command with which the user logs in, for advice about an unknown key. Resolve leaves it empty.
	Login string
}

// Resolve returns the settings of a destination. An empty file means the configuration of the user
// and the system. An empty defaultUser means the local user.
//
// The configuration is evaluated by ssh -G, which connects to nothing. Parsers in Go reject files
// with Match exec or Match final, and Fedora installs such a file.
func Resolve(ctx context.Context, file string, d Destination, defaultUser string) (Settings, error) {
	defaultUser = cmp.Or(defaultUser, localUser())
	own := filepath.Join(home(), ".ssh", "config")
	_, noProgram := exec.LookPath("ssh")
	if _, noFile := os.Stat(own); file == NoConfig || file == "" && noProgram != nil && noFile != nil {
		return defaults(d, defaultUser), nil
	}
	if noProgram != nil {
		return Settings{}, fmt.Errorf("read %s: install OpenSSH's client, or pass --ssh-config none: %w",
			cmp.Or(file, own), noProgram)
	}
	text := fmt.Sprintf("Include %q\nInclude %s", own, systemConfig)
	if file != "" {
		data, err := usertext.ReadFile(file)
		if err != nil {
			return Settings{}, fmt.Errorf("read the SSH configuration (--ssh-config): %w", err)
		}
		text = string(data)
	}
	// The first value of a key counts, so these lines are defaults.
	known := filepath.Join(home(), ".ssh", "known_hosts")
	text += fmt.Sprintf("\nHost *\nUser %q\nUserKnownHostsFile %q %q\n", defaultUser, known, known+"2")
	output, err := evaluate(ctx, cmp.Or(file, own), text, d)
	if err != nil {
		return Settings{}, fmt.Errorf("read the SSH configuration: %w", err)
	}
	return parseSettings(output, d.Host)
}

// defaults returns the settings of a user without a configuration.
func defaults(d Destination, user string) Settings {
	dir := filepath.Join(home(), ".ssh")
	return Settings{
		User: cmp.Or(d.User, user), Host: d.Host, Port: cmp.Or(d.Port, 22),
		KnownHostsFiles: []string{dir + "/known_hosts", "/etc/ssh/ssh_known_hosts"},
		IdentityFiles:   []string{dir + "/id_rsa", dir + "/id_ecdsa", dir + "/id_ed25519"},
		Agent:           os.Getenv("SSH_AUTH_SOCK"),
	}
}

// evaluate returns the output of ssh -G for a configuration. Errors call the configuration name.
func evaluate(ctx context.Context, name, text string, d Destination) (string, error) {
	file, err := os.CreateTemp("", "capsize-ssh-config-") // no pipe: ssh reads twice for Match final
	if err != nil {
		return "", err
	}
	defer func() { _ = os.Remove(file.Name()) }()
	_, err = file.WriteString(text)
	if err = errors.Join(err, file.Close()); err != nil {
		return "", err
	}
	args := []string{"-G", "-T", "-F", file.Name()}
	if d.User != "" {
		args = append(args, "-l", d.User)
	}
	if d.Port != 0 {
		args = append(args, "-p", fmt.Sprint(d.Port))
	}
	ctx, cancel := context.WithTimeout(ctx, configLimit)
	defer cancel()
	command := exec.CommandContext(ctx, "ssh", append(args, "--", d.Host)...)
	command.WaitDelay = time.Second
	output, err := command.Output()
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && len(exit.Stderr) > 0 {
		first, _, _ := bytes.Cut(exit.Stderr, []byte("\n"))
		return "", errors.New(strings.ReplaceAll(strings.TrimSpace(string(first)), file.Name(), name))
	}
	return string(output), err
}

// parseSettings parses the output of ssh -G for the host that the user calls alias.
func parseSettings(output, alias string) (Settings, error) {
	values := make(map[string][]string)
	for line := range strings.Lines(output) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		values[key] = append(values[key], value)
	}
	one := func(key string) string { return cmp.Or(values[key]...) }
	port, err := strconv.ParseUint(one("port"), 10, 16)
	if err != nil || one("hostname") == "" || one("user") == "" {
		return Settings{}, fmt.Errorf("ssh -G %s printed no host name, user and port: is ssh OpenSSH's client?", alias)
	}
	s := Settings{
		User: one("user"), Host: one("hostname"), Port: uint(port),
		HostKeyAlias: one("hostkeyalias"), IdentitiesOnly: one("identitiesonly") == "yes",
	}
	tokens := s.tokens(alias)
	s.IdentityFiles = expand(tokens, values["identityfile"]...)
	s.CertificateFiles = expand(tokens, values["certificatefile"]...)
	s.KnownHostsFiles = expand(tokens,
		append(splitPaths(one("userknownhostsfile")), splitPaths(one("globalknownhostsfile"))...)...)
	if s.Agent = os.Getenv("SSH_AUTH_SOCK"); one("identityagent") != "" && one("identityagent") != "SSH_AUTH_SOCK" {
		s.Agent = cmp.Or(expand(tokens, one("identityagent"))...)
	}
	if jump := one("proxyjump"); jump != "" && jump != "none" {
		s.ProxyJump = strings.Split(jump, ",")
	}
	if command := one("proxycommand"); command != "none" {
		s.ProxyCommand = tokens.Replace(command)
	}
	return s, nil
}

// tokens replaces the tokens of ssh_config(5).
func (s Settings) tokens(alias string) *strings.Replacer {
	machine, _ := os.Hostname() // without a name the token is empty
	short, _, _ := strings.Cut(machine, ".")
	return strings.NewReplacer("%%", "%", "%d", home(), "%h", s.Host, "%n", alias, "%p", fmt.Sprint(s.Port),
		"%r", s.User, "%u", localUser(), "%i", strconv.Itoa(os.Getuid()), "%k", cmp.Or(s.HostKeyAlias, alias),
		"%l", machine, "%L", short)
}

// expand replaces ~, tokens and environment variables in paths, and skips the value none.
func expand(tokens *strings.Replacer, paths ...string) (expanded []string) {
	for _, path := range paths {
		if rest, ok := strings.CutPrefix(path, "~/"); ok {
			path = "%d/" + rest
		}
		if path != "none" {
			expanded = append(expanded, tokens.Replace(os.ExpandEnv(path)))
		}
	}
	return expanded
}

// splitPaths splits a list of ssh -G, which does not quote the spaces in a path.
func splitPaths(list string) (paths []string) {
	for word := range strings.FieldsSeq(list) {
		if last := len(paths) - 1; last >= 0 && filepath.IsAbs(paths[last]) && !strings.ContainsAny(word[:1], "/~.") {
			paths[last] += " " + word
		} else {
			paths = append(paths, word)
		}
	}
	return paths
}

func home() string {
	if dir, err := os.UserHomeDir(); err == nil {
		return dir
	}
	if u, err := user.Current(); err == nil {
		return u.HomeDir
	}
	return "/"
}

func localUser() string {
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return cmp.Or(os.Getenv("USER"), "root")
}
