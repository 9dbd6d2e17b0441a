// Package compose reads the services of a compose file, and finds the nodes of a cluster among them.
//
// [Load] resolves anchors, extends, include, env_file and variables as Compose does, with one exception: it never reads
// the environment of this process, and it replaces the secrets that it recognizes by references. Its result can
// therefore be written to a file that will be committed.
package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/graph"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/sirupsen/logrus"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/secrets"
)

// Project is a compose file with all that it refers to. Its paths are absolute.
type Project struct {
	Path string
	// Services are in the order of the file.
	Services []Service
	// Notes are sentences about what was assumed or left out.
	Notes []string

	variables *variables
}

// Service is what a system file can use of a service.
type Service struct {
	Name string
	// Hosts has the names and the fixed IP addresses at which others reach the service, beginning with Name.
	Hosts []string
	Image string
	// Build has no context if the project does not build the image.
	Build               Build
	Entrypoint, Command []string
	Env                 map[string]string
	WorkingDir          string
	Ports               []Port
	Mounts              []Mount
	DependsOn           []string
	Healthcheck         string
	Replicas            int
	// IsOptional is true if only a profile starts the service.
	IsOptional bool
	// Unused names the keys and ports that change how the program runs, but that a system file does not have.
	Unused []string
}

// Build says how an image is built. Dockerfile is empty if the compose file itself has its text.
type Build struct {
	Context, Dockerfile, Target string
	Args                        map[string]string
}

// Port is a port of a container. OnHost is the number under which it is published, or 0 if it has no fixed one.
type Port struct {
	Number, OnHost int
	IsPublished    bool
}

// Mount is a volume, a bind mount, a config or a secret.
type Mount struct {
	// Source is a path on this machine. It is empty for a volume, and for a config that has a Text instead.
	Source, Text, Target string
	IsReadOnly           bool
}

// loadTimeout ends work of the library that the limits on sizes do not foresee, such as expanding many port ranges.
const loadTimeout = 10 * time.Second

// Load reads a compose file, and the override file beside it if there is one. The path must be absolute.
func Load(path string) (*Project, error) {
	logrus.SetOutput(io.Discard) // The library would warn about obsolete keys, which do not matter here.
	var project *Project
	done := make(chan error, 1)
	// The library cannot be interrupted, so after a timeout this goroutine ends with the command.
	go func() {
		var err error
		defer func() {
			// The library asserts the types of some values before it has validated them.
			if cause := recover(); cause != nil {
				err = fmt.Errorf("a key has the wrong kind of value: %v", cause)
			}
			done <- err
		}()
		project, err = load(path)
	}()
	select {
	case err := <-done:
		return project, err
	case <-time.After(loadTimeout):
		return nil, fmt.Errorf("reading it takes more than %s, which is the limit", loadTimeout)
	}
}

func load(path string) (*Project, error) {
	dir := filepath.Dir(path)
	vars, err := readVariables(dir)
	if err != nil {
		return nil, err
	}
	paths := []string{path}
	if override := overrideOf(path); override != "" {
		paths = append(paths, override)
		vars.note("%s was merged into the compose file, as Compose does.", filepath.Base(override))
	}
	sizes := sizeCheck{vars: vars, seen: make(map[string]bool)}
	for _, path := range paths {
		if err := sizes.checkFile(path); err != nil {
			return nil, err
		}
	}
	details := types.ConfigDetails{WorkingDir: dir, ConfigFiles: types.ToConfigFiles(paths), Environment: vars.values}
	loaded, err := loader.LoadWithContext(context.Background(), details, func(o *loader.Options) {
		o.SetProjectName(cmp.Or(loader.NormalizeProjectName(filepath.Base(dir)), "project"), true)
		o.Profiles = []string{"*"}
		o.SkipConsistencyCheck = true
		o.SkipResolveEnvironment = true
		o.SkipResolveLabels = true
		vars.configure(o.Interpolate)
	})
	if err == nil {
		err = graph.CheckCycle(loaded)
	}
	if err != nil {
		return nil, vars.explain(err)
	}
	if len(loaded.Services) == 0 {
		return nil, errors.New("it has no services")
	}
	project := &Project{Path: path, variables: vars}
	names := loaded.ServiceNames()
	slices.SortStableFunc(names, func(a, b string) int {
		return slices.Index(sizes.services, a) - slices.Index(sizes.services, b)
	})
	for _, name := range names {
		service := convert(loaded, loaded.Services[name])
		service.Env, err = vars.environmentOf(loaded.Services[name])
		if err != nil {
			return nil, err
		}
		vars.hideWritten(&service)
		project.Services = append(project.Services, service)
	}
	project.Services = secrets.Rewrite(project.Services, vars.finish)
	project.Notes = vars.notes
	return project, nil
}

// overrideOf returns the override file that Compose merges into a file, or else "". It may have either extension, and
// beside a file with one of the usual names, either of these.
func overrideOf(path string) string {
	stems := []string{strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))}
	if usual := []string{"compose", "docker-compose"}; slices.Contains(usual, stems[0]) {
		stems = usual
	}
	for _, stem := range stems {
		for _, extension := range []string{".yml", ".yaml"} {
			if override := filepath.Join(filepath.Dir(path), stem+".override"+extension); files.Exists(override) {
				return override
			}
		}
	}
	return ""
}

func convert(project *types.Project, from types.ServiceConfig) Service {
	s := Service{
		Name: from.Name, Hosts: hostsOf(from), Image: from.Image, Build: buildOf(project, from),
		Entrypoint: from.Entrypoint, Command: from.Command, WorkingDir: from.WorkingDir, Mounts: mountsOf(project, from),
		DependsOn: slices.Sorted(maps.Keys(from.DependsOn)), Replicas: from.GetScale(), IsOptional: len(from.Profiles) > 0,
	}
	if from.Entrypoint != nil && len(from.Entrypoint) == 0 {
		// An empty entry point removes the image's own, so the command is the whole command line.
		s.Entrypoint = from.Command
		s.Command = nil
	}
	for _, port := range from.Ports {
		if port.Protocol != "" && port.Protocol != "tcp" {
			s.Unused = append(s.Unused, fmt.Sprintf("the port %d/%s", port.Target, port.Protocol))
			continue
		}
		onHost, _ := strconv.Atoi(port.Published) // A range is no fixed number.
		s.Ports = append(s.Ports, Port{Number: int(port.Target), OnHost: onHost, IsPublished: true})
	}
	for _, exposed := range from.Expose {
		if number, err := strconv.Atoi(strings.TrimSuffix(exposed, "/tcp")); err == nil {
			s.Ports = append(s.Ports, Port{Number: number})
		} else {
			s.Unused = append(s.Unused, "the port "+exposed)
		}
	}
	if from.HealthCheck != nil {
		s.Healthcheck = strings.Join(from.HealthCheck.Test, " ")
	}
	for key, isSet := range map[string]bool{
		"user": from.User != "", "cap_add": len(from.CapAdd) > 0, "privileged": from.Privileged, "tty": from.Tty,
		"extra_hosts": len(from.ExtraHosts) > 0, "ulimits": len(from.Ulimits) > 0, "sysctls": len(from.Sysctls) > 0,
		"network_mode": from.NetworkMode != "", "volumes_from": len(from.VolumesFrom) > 0, "stdin_open": from.StdinOpen,
		"devices": len(from.Devices) > 0, "tmpfs": len(from.Tmpfs) > 0, "stop_signal": from.StopSignal != "",
	} {
		if isSet {
			s.Unused = append(s.Unused, key)
		}
	}
	slices.Sort(s.Unused)
	return s
}

func hostsOf(service types.ServiceConfig) []string {
	hosts := []string{service.Name, service.Hostname, service.ContainerName}
	for _, name := range slices.Sorted(maps.Keys(service.Networks)) {
		if network := service.Networks[name]; network != nil {
			hosts = append(hosts, network.Ipv4Address)
			hosts = append(hosts, network.Aliases...)
		}
	}
	return lists.Filter(hosts, func(host string) bool { return host != "" })
}

// buildOf returns how the image of a service is built, which another service with the same image may say.
func buildOf(project *types.Project, service types.ServiceConfig) Build {
	from := service.Build
	for _, name := range project.ServiceNames() {
		if other := project.Services[name]; from == nil && service.Image != "" && other.Image == service.Image {
			from = other.Build
		}
	}
	if from == nil {
		return Build{}
	}
	build := Build{Context: from.Context, Dockerfile: from.Dockerfile, Target: from.Target, Args: from.Args.ToMapping()}
	build.Dockerfile = files.Resolve(build.Context, build.Dockerfile)
	return build
}

func mountsOf(project *types.Project, service types.ServiceConfig) (mounts []Mount) {
	for _, volume := range service.Volumes {
		mount := Mount{Target: volume.Target, IsReadOnly: volume.ReadOnly}
		if volume.Type == types.VolumeTypeBind {
			mount.Source = filepath.Clean(volume.Source)
		}
		mounts = append(mounts, mount)
	}
	for _, used := range service.Configs {
		config := project.Configs[used.Source]
		target := cmp.Or(used.Target, "/"+used.Source)
		mounts = append(mounts, Mount{Source: config.File, Text: config.Content, Target: target, IsReadOnly: true})
	}
	for _, used := range service.Secrets {
		target := cmp.Or(used.Target, used.Source)
		if !strings.HasPrefix(target, "/") {
			target = "/run/secrets/" + target
		}
		mounts = append(mounts, Mount{Source: project.Secrets[used.Source].File, Target: target, IsReadOnly: true})
	}
	return mounts
}
