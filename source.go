// Package capsize holds the source that the checker carries with it, so that an installed checker can build nodes,
// simulators and programs for other platforms without a checkout.
//
// To test a system from Go, use package [github.com/capsize-raft/capsize/capsizetest] or
// [github.com/capsize-raft/capsize/simulation].
package capsize

//go:generate go run ./ci/internal/embedded

// Source has the files of this module that the checker needs, and no tests or stray files. Only a package in the root
// directory can embed them. Which files it has may change in any release.
//
// The list in source_files.go names each file. After you add, rename or remove one, run "go generate ." here.
var Source = files
