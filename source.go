// Package capsize holds the source that the checker carries with it, so that an installed checker can build nodes,
// mutants and programs for other platforms without a checkout.
//
// To test a system from Go, use package [github.com/capsize-raft/capsize/capsizetest] or
// [github.com/capsize-raft/capsize/simulation].
package capsize

import "embed"

// Source has the files of this module that the checker needs. Only a package in the root directory can embed them.
// Which files it has may change in any release.
//
//go:embed go.mod go.sum LICENSE action.yml source.go ci/mutants ci/regress ci/nightly.yaml
//go:embed capsizetest checkers cli clusters cmd harness histories all:internal mistakes nemesis programs raftnode
//go:embed reports all:simulation systems workloads
var Source embed.FS
