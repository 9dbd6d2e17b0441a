package cli

import (
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/clusters/docker"
	"github.com/capsize-raft/capsize/internal/clusters/kubernetes"
	"github.com/capsize-raft/capsize/internal/clusters/local"
	"github.com/capsize-raft/capsize/internal/clusters/ssh"
	"github.com/capsize-raft/capsize/internal/commands/bisect"
	"github.com/capsize-raft/capsize/internal/commands/compare"
	"github.com/capsize-raft/capsize/internal/commands/conform"
	"github.com/capsize-raft/capsize/internal/commands/jobs"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/commands/serve"
	"github.com/capsize-raft/capsize/internal/commands/suite"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/internal/search/shrink"
	"github.com/capsize-raft/capsize/internal/virtual"
)

// The commands hand over to these functions. They are variables only so that a test can see that each flag arrives.
var (
	harnessRun        = harness.RunOptions.Run
	harnessDoctor     = harness.Doctor
	harnessInspect    = harness.Inspect
	harnessRedraw     = harness.Redraw
	judgeFile         = harness.FileOptions.Judge
	writeOrders       = harness.FileOptions.WriteOrders
	checkWorkload     = harness.Validate
	describePlan      = harness.RunOptions.Describe
	newDebugSession   = harness.NewDebugSession
	buildForNamespace = harness.BuildForNamespace

	searchRun   = search.Run
	searchRules = search.Rules
	shrinkRun   = shrink.Run
	bisectRun   = bisect.Run
	conformRun  = conform.Run
	compareRun  = compare.Run
	nightlyRun  = nightly.Run
	mergeNights = nightly.Merge
	regressSave = regress.Save
	showCall    = suite.Call.Show
	addPlans    = (*jobs.Job).AddPlans
	runJob      = (*jobs.Job).Run
	serveListen = serve.Listen

	limitSize       = nightly.LimitSize
	cleanRuns       = deploy.CleanRuns
	cleanTemporary  = deploy.CleanTemporary
	cleanScratch    = virtual.CleanScratch
	cleanLocal      = local.Clean
	cleanDocker     = docker.Clean
	cleanKubernetes = kubernetes.Clean
	cleanHosts      = ssh.Clean
)
