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
// No pattern names a whole directory, because tests and stray files, which may hold secrets, would then travel with the
// checker to every host. A pattern cannot exclude a name either. So *[^a] stands for directories other than testdata,
// and three patterns match the Go files whose names differ from "_test" in its first, third or fourth character.
// If a file is missing or superfluous, TestTheCheckerCarriesWhatItNeedsAndNothingElse says what to change.
//
//go:embed go.mod go.sum LICENSE action.yml source.go ci/mutants/*.patch ci/nightly.yaml ci/regress/*.yaml
//go:embed ci/regress/schedules/*.yaml cli/templates/*.tmpl clusters/docker/node.Dockerfile clusters/ssh/inspect.sh
//go:embed cli/templates/client/client.py cli/templates/client/main.go
//go:embed clusters/ssh/network.pl harness/mutants/raftnode.yaml internal/deploy/build/modules.txtar
//go:embed nemesis/agent/clock/hooks/*.bin nemesis/schedule/reference.md.tmpl reports/page/*.css reports/page/*.js
//go:embed reports/page/*.tmpl reports/site/page/*.css reports/site/page/*.js reports/site/page/*.tmpl
//go:embed systems/*/start.sh systems/*/system.yaml systems/command/starter.yaml systems/dragonboat/groups.yaml
//go:embed internal/findings/known/shipped/*.yaml internal/instrument/openbugs/_hooks/*.go
//go:embed internal/virtual/libraries/_machines/*.go internal/lab/test.tmpl
//go:embed systems/library/store.yaml systems/nats/nats.conf systems/ovsdb/kv.ovsschema
//go:embed checkers/*[^_]????.go checkers/*[^e]??.go checkers/*[^s]?.go
//go:embed checkers/*[^a]/*[^_]????.go checkers/*[^a]/*[^e]??.go checkers/*[^a]/*[^s]?.go
//go:embed checkers/kafka/*[^_]????.go checkers/kafka/*[^e]??.go checkers/kafka/*[^s]?.go
//go:embed checkers/*[^a]/*[^a]/*[^_]????.go checkers/*[^a]/*[^a]/*[^e]??.go checkers/*[^a]/*[^a]/*[^s]?.go
//go:embed cli/*[^_]????.go cli/*[^e]??.go cli/*[^s]?.go
//go:embed cli/internal/*/*[^_]????.go cli/internal/*/*[^e]??.go cli/internal/*/*[^s]?.go
//go:embed clusters/*[^_]????.go clusters/*[^e]??.go clusters/*[^s]?.go
//go:embed clusters/*[^a]/*[^_]????.go clusters/*[^a]/*[^e]??.go clusters/*[^a]/*[^s]?.go
//go:embed clusters/*[^a]/*[^a]/*[^_]????.go clusters/*[^a]/*[^a]/*[^e]??.go clusters/*[^a]/*[^a]/*[^s]?.go
//go:embed cmd/*/*[^e]??.go cmd/*/*[^s]?.go
//go:embed harness/*[^_]????.go harness/*[^e]??.go harness/*[^s]?.go
//go:embed harness/*[^a]/*[^_]????.go harness/*[^a]/*[^e]??.go harness/*[^a]/*[^s]?.go
//go:embed harness/*[^a]/*[^a]/*[^_]????.go harness/*[^a]/*[^a]/*[^e]??.go harness/*[^a]/*[^a]/*[^s]?.go
//go:embed histories/*[^_]????.go histories/*[^e]??.go histories/*[^s]?.go
//go:embed histories/*[^a]/*[^_]????.go histories/*[^a]/*[^e]??.go histories/*[^a]/*[^s]?.go
//go:embed histories/*[^a]/*[^a]/*[^_]????.go histories/*[^a]/*[^a]/*[^e]??.go histories/*[^a]/*[^a]/*[^s]?.go
//go:embed internal/*[^a]/*[^_]????.go internal/*[^a]/*[^e]??.go internal/*[^a]/*[^s]?.go
//go:embed internal/*[^a]/*[^a]/*[^_]????.go internal/*[^a]/*[^a]/*[^e]??.go internal/*[^a]/*[^a]/*[^s]?.go
//go:embed internal/*[^a]/*[^a]/????.go
//go:embed internal/*[^a]/*[^a]/*[^a]/*[^_]????.go internal/*[^a]/*[^a]/*[^a]/*[^e]??.go
//go:embed internal/*[^a]/*[^a]/*[^a]/*[^s]?.go
//go:embed mistakes/*[^_]????.go mistakes/*[^e]??.go mistakes/*[^s]?.go
//go:embed nemesis/*[^_]????.go nemesis/*[^e]??.go nemesis/*[^s]?.go
//go:embed nemesis/*[^a]/*[^_]????.go nemesis/*[^a]/*[^e]??.go nemesis/*[^a]/*[^s]?.go
//go:embed nemesis/*[^a]/*[^a]/*[^_]????.go nemesis/*[^a]/*[^a]/*[^e]??.go nemesis/*[^a]/*[^a]/*[^s]?.go
//go:embed nemesis/*[^a]/*[^a]/*[^a]/*[^_]????.go nemesis/*[^a]/*[^a]/*[^a]/*[^e]??.go
//go:embed nemesis/*[^a]/*[^a]/*[^a]/*[^s]?.go
//go:embed programs/*[^_]????.go programs/*[^e]??.go programs/*[^s]?.go
//go:embed programs/*[^a]/*[^_]????.go programs/*[^a]/*[^e]??.go programs/*[^a]/*[^s]?.go
//go:embed programs/*[^a]/*[^a]/*[^_]????.go programs/*[^a]/*[^a]/*[^e]??.go programs/*[^a]/*[^a]/*[^s]?.go
//go:embed raftnode/*[^a]/*[^_]????.go raftnode/*[^a]/*[^e]??.go raftnode/*[^a]/*[^s]?.go
//go:embed raftnode/*[^a]/*[^a]/*[^_]????.go raftnode/*[^a]/*[^a]/*[^e]??.go raftnode/*[^a]/*[^a]/*[^s]?.go
//go:embed raftnode/replica/*[^_]????.go raftnode/replica/*[^e]??.go raftnode/replica/*[^s]?.go
//go:embed reports/*[^_]????.go reports/*[^e]??.go reports/*[^s]?.go
//go:embed reports/*[^a]/*[^_]????.go reports/*[^a]/*[^e]??.go reports/*[^a]/*[^s]?.go
//go:embed reports/*[^a]/*[^a]/*[^_]????.go reports/*[^a]/*[^a]/*[^e]??.go reports/*[^a]/*[^a]/*[^s]?.go
//go:embed simulation/*[^_]????.go simulation/*[^e]??.go simulation/*[^s]?.go
//go:embed simulation/*[^a]/*[^_]????.go simulation/*[^a]/*[^e]??.go simulation/*[^a]/*[^s]?.go
//go:embed systems/*[^_]????.go systems/*[^e]??.go systems/*[^s]?.go
//go:embed systems/*[^a]/*[^_]????.go systems/*[^a]/*[^e]??.go systems/*[^a]/*[^s]?.go
//go:embed systems/internal/*/*[^_]????.go systems/internal/*/*[^e]??.go systems/internal/*/*[^s]?.go
//go:embed systems/maelstrom/*/*[^_]????.go systems/maelstrom/*/*[^e]??.go systems/maelstrom/*/*[^s]?.go
//go:embed workloads/*[^_]????.go workloads/*[^e]??.go workloads/*[^s]?.go
//go:embed workloads/*[^a]/*[^_]????.go workloads/*[^a]/*[^e]??.go workloads/*[^a]/*[^s]?.go
//go:embed workloads/kafka/*[^_]????.go workloads/kafka/*[^e]??.go workloads/kafka/*[^s]?.go
//go:embed internal/instrument/overlay/_std/*/*.go internal/instrument/overlay/_std/*/*/*.go
//go:embed internal/instrument/overlay/_std/*/*/*/*.go
var Source embed.FS
