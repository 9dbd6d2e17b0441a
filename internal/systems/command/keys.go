package command

import (
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// This file has the groups of the keys at the top level of a system file. The comment of each field is written for
// users, because "checker schema" shows it as the description of the key.

// ProgramKeys say how the program of a node is built, and what it needs on its host.
type ProgramKeys struct {
	// Install is a command, such as `[make, node]`, that runs before the test. It runs on the checker's machine, in the
	// directory of the system file.
	Install []string `yaml:"install"`
	// Package is the Go package of the node's program for virtual time: a directory relative to the file, or an import
	// path.
	Package string `yaml:"package,omitempty"`
	// Packages maps the name of a program to its Go package, for virtual time. It covers the client program and the
	// programs that commands run.
	Packages map[string]string `yaml:"packages,omitempty"`
	// BuildFlags are flags of the go command for Package and Packages. If they have no -tags, the build uses the tags
	// of the `install` command.
	BuildFlags []string `yaml:"build-flags,omitempty"`
	// VirtualDate is the day on which virtual time begins. The default is 2000-01-01 if Package is set, and 2026-01-01
	// otherwise.
	VirtualDate string `yaml:"virtual-date,omitempty"`
	// Args replaces the image's CMD. Each argument is a template.
	Args []string `yaml:"args,omitempty"`
	// Aliases maps additional host names to nodes in Docker, as in `{store1: n1}`.
	Aliases map[string]string `yaml:"aliases,omitempty"`
	// WorkingDir replaces the image's WORKDIR.
	WorkingDir string `yaml:"working-dir,omitempty"`
	// Files lists what is copied to each node before it starts.
	Files []File `yaml:"files"`
}

// NodeKeys say how a node starts, joins the cluster and stops.
type NodeKeys struct {
	// Ports has the ports that a node binds, by name. The port for clients must be named `client`.
	Ports map[string]Port `yaml:"ports"`
	// Authority is the certificate authority that signs the certificates of the nodes and clients. Give its certificate
	// and private key as a secret, such as secret(file:authority.pem). By default Capsize creates an authority.
	Authority string `yaml:"authority,omitempty"`
	// Start is the command line of a node. Each argument is a template; empty results are omitted.
	Start []string `yaml:"start"`
	// Env has the environment variables of a node, as a map or a list of `NAME=value`. Each value is a template.
	Env []string `yaml:"env"`
	// Vary maps each of the system's own settings to the values that searches test. The first value is the default. To
	// force snapshots, the script of a rule chooses a low value for each setting whose name contains `snap`, `compact`,
	// `keep`, `retain` or `trail`.
	Vary map[string][]string `yaml:"vary,omitempty"`
	// ClusterSizes lists the numbers of nodes that the system supports. By default a search tries 1 to 7 nodes, and
	// leaves out the sizes that do not start.
	ClusterSizes []int `yaml:"cluster-sizes,omitempty"`
	// Ready is a call that succeeds once a started node accepts requests, even before the cluster is formed. Until then
	// the node gets no other request.
	Ready *Call `yaml:"ready,omitempty"`
	// Form lists the steps that join the started nodes into a cluster. Omit it if the nodes form a cluster by
	// themselves.
	Form []Step `yaml:"form"`
	// AfterRestart lists the steps that a node needs after each restart, such as unsealing. The steps run after Ready
	// has succeeded. Each step is repeated until it succeeds.
	AfterRestart []*SequenceStep `yaml:"after-restart,omitempty"`
	// ReadyLimit is how long a node may take from a start until it serves. The default is 20s, and the maximum an hour.
	ReadyLimit time.Duration `yaml:"ready-limit,omitempty"`
	// Stop says how a node is shut down gracefully. The default is SIGTERM.
	Stop *Stop `yaml:"stop"`
}

// StorageKeys say where a node keeps its data, and how large that may be.
type StorageKeys struct {
	// Data is the directory with all durable data, relative to the node's directory. Disk faults apply only there. With
	// `image` it may be an absolute path.
	Data string `yaml:"data"`
	// CreatesData is true if a node must create its data directory itself. Disk faults are then impossible.
	CreatesData *bool `yaml:"creates-data,omitempty"`
	// MaxValueSize is the size in bytes of the largest value that the system stores, up to 16 MiB. With this key, some
	// tests write text instead of integers.
	MaxValueSize int64 `yaml:"max-value-size,omitempty"`
	// MaxKeySize is the size in bytes of the largest key that the system stores.
	MaxKeySize int `yaml:"max-key-size,omitempty"`
	// MaxBatchSize is the size in bytes of the largest batch of writes that the system sends or stores at once. With
	// `--probe-faults limits`, Capsize sends concurrent writes that exceed this size together.
	MaxBatchSize int `yaml:"max-batch-size,omitempty"`
	// WALFiles is a pattern for the files of the write-ahead log, such as `*.wal`. Set it only if a crash can leave no
	// other file incomplete.
	WALFiles string `yaml:"wal-files,omitempty"`
}

// RequestKeys describe the requests of clients and of operators.
type RequestKeys struct {
	// Client says how clients perform their operations.
	Client Requests `yaml:"client"`
	// Model names a file in Starlark that says which answers the changes and the reads may have. See docs/models.md.
	Model *ModelFile `yaml:"model,omitempty" mask:"-"`
	// Status is a call that asks a node for its role and term, so that faults can target the leader.
	Status *Status `yaml:"status"`
	// State is a request that returns digests of a node's state. Capsize compares the digests of all nodes at the end.
	State *State `yaml:"state"`
	// Protos lists the .proto files or descriptor sets of the gRPC methods. By default the types come from the server's
	// reflection.
	Protos []string `yaml:"protos,omitempty"`
	// ProtoPaths lists the directories in which the imports of Protos are searched first.
	ProtoPaths []string `yaml:"proto-paths,omitempty"`
	// Members says how the members are listed and changed. It needs Status, and a removal also needs Data.
	Members *Members `yaml:"members,omitempty"`
	// Transfer is a call that makes `.Node` the leader.
	Transfer *MemberCall `yaml:"transfer,omitempty"`
	// Recreate says how a Raft group is deleted and created again, for the fault `recreate-group`.
	Recreate *Recreate `yaml:"recreate,omitempty"`
	// Maintenance has the actions of the fault `maintain`, by name.
	Maintenance map[string]*Action `yaml:"maintenance,omitempty"`
	// Faults has the system's own faults, by name, for the fault `custom`.
	Faults map[string]*Fault `yaml:"faults,omitempty"`
	// Restore says how the cluster is restored from a backup. It needs Data, a single Raft group, and Status or State.
	Restore *Restore `yaml:"restore,omitempty"`
	// Rebuild says how the cluster is rebuilt from one surviving node. It needs Members, and everything that Restore
	// needs.
	Rebuild *Rebuild `yaml:"rebuild,omitempty"`
	// Releases has other releases of the system, by name, for the fault `upgrade`.
	Releases map[string]Release `yaml:"releases,omitempty"`
	// Failpoints is the name of the port at which a node serves gofail's failpoints.
	Failpoints string `yaml:"failpoints,omitempty"`
}

// LogKeys say where a node tells of Raft's events.
type LogKeys struct {
	// Trace is the file to which a node appends its Raft events. The file must be below the node's directory, and
	// outside Data.
	Trace string `yaml:"trace,omitempty"`
	// LeaderLine is a regular expression for the log line of a new leader. The capture group `term` gives the term. If
	// no group has that name, the first group does.
	LeaderLine string `yaml:"leader-line"`
	// RoleLine is a regular expression for the log line of a node that takes a role, with the groups `term` and `role`.
	RoleLine string `yaml:"role-line,omitempty"`
	// VoteLine is a regular expression for the log line of a granted vote, with the groups `term` and `candidate`. It
	// must not match a pre-vote.
	VoteLine string `yaml:"vote-line,omitempty"`
	// ApplyLine is a regular expression for the log line of an applied entry, with the groups `index` and `digest`.
	ApplyLine string `yaml:"apply-line,omitempty"`
}

// GroupKeys describe a system with several Raft groups.
type GroupKeys struct {
	// Groups is the number of Raft groups on a node. The default is the length of GroupNames, or 1 without that list.
	Groups int `yaml:"groups,omitempty"`
	// MaxGroups is the largest value of `--groups`. Without it, the number of groups is fixed.
	MaxGroups int `yaml:"max-groups,omitempty"`
	// GroupNames lists the names of the groups. The default is 0, 1, 2 and so on.
	GroupNames []string `yaml:"group-names,omitempty"`
	// GroupBy is a template that gives the Raft group of `.Key`. The value `hash` instead takes the key's CRC-32 modulo
	// the number of groups.
	GroupBy string `yaml:"group-by,omitempty"`
	// SpanGroups is true if a transaction may have keys of several groups.
	SpanGroups bool `yaml:"span-groups,omitempty"`
}

// PromiseKeys say what the system promises, and how a run judges that.
type PromiseKeys struct {
	// Consistency lists the models that the system promises. Capsize checks the first model in the list that applies to
	// the workload. By default it checks the workload's strictest model.
	Consistency Models `yaml:"consistency,omitempty"`
	// Checks maps names to your own commands that judge a run, in addition to the built-in checkers.
	Checks map[string]Check `yaml:"checks,omitempty"`
	// Expected is a regular expression for the errors that the system documents. If it is set, any other error makes a
	// run unknown.
	Expected string `yaml:"expected-errors"`
	// Known lists the known bugs. A run or a search counts their findings and continues.
	Known []Known `yaml:"known,omitempty"`
	// ServeWithin is how long a connected quorum may take to serve under faults, or `none`. The default is 30s.
	ServeWithin string `yaml:"serve-within"`
	// AnyQuorum is true if a connected quorum serves even while an outside node can reach only some of the quorum's
	// members. PreVote makes that possible.
	AnyQuorum bool `yaml:"any-quorum"`
	// StableLeader is true if a follower that returns from a partition causes no election, as with PreVote.
	StableLeader bool `yaml:"stable-leader,omitempty"`
	// Traits are further keys that say how the system behaves.
	Traits declared.Traits `yaml:",inline"`
}
