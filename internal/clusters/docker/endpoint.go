package docker

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/docker/docker/client"
	"github.com/docker/go-connections/tlsconfig"

	"github.com/capsize-raft/capsize/internal/base/usertext"
)

// endpoint is the address of an engine's API.
type endpoint struct {
	host string             // a URL, as in DOCKER_HOST
	tls  *tlsconfig.Options // of a context; nil: the environment decides
}

// findEndpoint returns the engine that the docker command would use: that of DOCKER_HOST,
// DOCKER_CONTEXT or the current context. Without these it returns the first socket that exists.
func findEndpoint() (endpoint, error) {
	if host := os.Getenv(client.EnvOverrideHost); host != "" {
		return endpoint{host: host}, nil
	}
	home, _ := os.UserHomeDir() // without one there is no configuration
	dir := cmp.Or(os.Getenv("DOCKER_CONFIG"), filepath.Join(home, ".docker"))
	var config struct{ CurrentContext string }
	_ = readJSON(filepath.Join(dir, "config.json"), &config) // the docker command also continues without the file
	if name := cmp.Or(os.Getenv("DOCKER_CONTEXT"), config.CurrentContext, "default"); name != "default" {
		return readContext(dir, name)
	}
	runtime := cmp.Or(os.Getenv("XDG_RUNTIME_DIR"), fmt.Sprintf("/run/user/%d", os.Getuid()))
	for _, socket := range []string{
		"/var/run/docker.sock", runtime + "/docker.sock", home + "/.docker/run/docker.sock",
		runtime + "/podman/podman.sock", "/run/podman/podman.sock",
	} {
		if existing(socket) != "" {
			return endpoint{host: "unix://" + socket}, nil
		}
	}
	return endpoint{host: client.DefaultDockerHost}, nil
}

// readContext reads a context from the store of the docker command.
func readContext(dir, name string) (endpoint, error) {
	id := fmt.Sprintf("%x", sha256.Sum256([]byte(name)))
	var meta struct {
		Endpoints struct {
			Docker struct {
				Host          string
				SkipTLSVerify bool
			}
		}
	}
	err := readJSON(filepath.Join(dir, "contexts", "meta", id, "meta.json"), &meta)
	if errors.Is(err, fs.ErrNotExist) {
		return endpoint{}, fmt.Errorf("no Docker context %q in %s: select one of docker context ls", name, dir)
	}
	if err != nil {
		return endpoint{}, fmt.Errorf("read the Docker context %q: %w", name, err)
	}
	files := filepath.Join(dir, "contexts", "tls", id, "docker")
	e := endpoint{host: meta.Endpoints.Docker.Host}
	if existing(files) != "" || meta.Endpoints.Docker.SkipTLSVerify {
		e.tls = &tlsconfig.Options{
			CAFile: existing(files + "/ca.pem"), CertFile: existing(files + "/cert.pem"), KeyFile: existing(files + "/key.pem"),
			InsecureSkipVerify: meta.Endpoints.Docker.SkipTLSVerify, ExclusiveRootPools: true,
		}
	}
	return e, nil
}

// existing returns a path if it exists, and otherwise "".
func existing(path string) string {
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return path
}

func readJSON(path string, into any) error {
	text, err := usertext.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}
