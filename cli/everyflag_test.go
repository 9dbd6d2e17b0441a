package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// forms has the ways in which each command with flags is called. Each flag is added to each of them.
var forms = map[string][]string{
	"run":           {"", "--cluster=virtual"},
	"explore":       {"", "--cluster=virtual"},
	"simulate":      {"", "--config=virtual.yaml", "--config=supervised.yaml --debug --debug-at=1s"},
	"rules":         {"", "--cluster=virtual"},
	"compare":       {"raftnode raftnode", "raftnode raftnode --cluster=virtual", "store.yaml store.yaml"},
	"nightly":       {"--search", "--search --cluster=virtual", "matrix.yaml", ""},
	"nightly merge": {"part"},
	"conform":       {""},
	"doctor":        {"", "--cluster=virtual"},
	"config":        {""},
	"workloads":     {""},
	"clean":         {""},
	"shrink":        {"failed"},
	"bisect":        {"failed --good=v1"},
	"regress":       {"--corpus=saved"},
	"check":         {"history.edn"},
	"report":        {"failed"},
	"serve":         {"--runs=saved"},
	"faults":        {""},
	"init":          {""},
}

// A flagRow says how the effect of a flag shows.
type flagRow struct {
	value string
	// shows is a pattern that matches what a [witness] has seen only with the flag, or only without it if it begins with
	// "!". For the key of a plan, the default is its value in a plan.
	shows string
	// with has the other arguments that the flag needs.
	with string
	// isLate is true if the effect comes after the work.
	isLate bool
}

const (
	onWorker    = "--workers=2"
	onHosts     = "--cluster=ssh --hosts=a,b,c"
	onPods      = "--cluster=kubernetes"
	withCI      = "--ci=gitlab --repository=https://example.org/capsize"
	webhookHere = "WEBHOOK"
)

// flagRows has a row for a flag of one command, or else for that flag of all commands. A key of a plan needs no row if
// [otherValue] is valid for it.
var flagRows = map[string]flagRow{
	"json":   {value: "true", shows: `stdout=[\[{n]`, isLate: true},
	"quiet":  {value: "true", shows: `=io.discard`},
	"notify": {value: webhookHere, shows: `webhook was called`, isLate: true},
	"config": {value: "other.yaml", shows: `plan.keys=9\n`},

	"system":              {value: "hashicorp-raft"},
	"system-file":         {value: "store.yaml", shows: `plan.system-file=\S*store.yaml`},
	"system-version":      {value: "v1.7.3", with: "--system=hashicorp-raft"},
	"settings":            {value: "size=2", with: "--system=store.yaml"},
	"node-binary":         {value: "/bin/sh"},
	"node-env":            {value: "MODE=fast"},
	"cluster":             {value: "docker"},
	"base-port":           {value: "21000"},
	"probe-port":          {value: "21000", with: "--cluster=docker"},
	"image":               {value: "other", with: "--cluster=docker"},
	"ssh-key":             {value: "other", with: onHosts},
	"ssh-known-hosts":     {value: "other", with: onHosts},
	"ssh-config":          {value: "other", with: onHosts},
	"kube-context":        {value: "other", with: onPods},
	"kube-namespace":      {value: "other", with: onPods},
	"kube-storage-class":  {value: "other", with: onPods},
	"hosts":               {value: "other,b,c", shows: `plan.hosts=other`, with: "--cluster=ssh"},
	"node-args":           {value: "--snapshot-entries=7"},
	"op-timeout":          {value: "7s"},
	"compare settings":    {value: "size=2"},
	"kube-privileges":     {value: "network", with: onPods},
	"link-delay":          {value: "7ms"},
	"workload":            {value: "bank"},
	"load":                {value: "ramp"},
	"consistency":         {value: "sequential"},
	"key-distribution":    {value: "zipfian"},
	"idle":                {value: "7s"},
	"nemesis":             {value: "clock"},
	"schedule":            {value: "kill.yaml"},
	"optional-faults":     {value: "kill"},
	"upgrade-to":          {value: "/bin/sh"},
	"probe-faults":        {value: "pause"},
	"check-memory":        {value: "7GiB"},
	"known":               {value: "shipped"},
	"serve-within":        {value: "7s"},
	"election-limit":      {value: "7s"},
	"nemesis-interval":    {value: "7s"},
	"ops-per-key":         {value: "77"},
	"extra-clients":       {value: "true", with: "--concurrency=7"},
	"compare system":      {value: "etcd-raft", shows: `Systems=etcd-raft`},
	"conform nemesis":     {value: "kill"},
	"nightly system":      {value: "etcd-raft", shows: `(system|Systems.Value)=etcd-raft`},
	"nightly system-file": {value: "store.yaml", shows: `(system-file|Systems.Value)=\S*store.yaml`},
	"nightly seed":        {value: "7", shows: `nightlyRun.Seed=7\n`},
	"nightly runs":        {value: "other", shows: `nightlyRun.Runs=other`},
	"workloads config":    {value: "other.yaml", shows: `plan.keys=9\n`, with: "--system=raftnode"},

	"budget":      {value: "7h0m0s", shows: `Budget=7h0m0s`},
	"parallel":    {value: "7", shows: `Parallel=7\n`},
	"collect":     {value: "true", shows: `searchRun.Collect=true`},
	"shard":       {value: "1/2", shows: `(Shards|Shard.Of)=2\n`},
	"workers":     {value: "2", shows: `runJob.Task.Workers=2\n`},
	"worker-cpus": {value: "7", shows: `runJob.CPUs=7\n`, with: onWorker},
	"dry-run":     {value: "true", shows: `kind: Job`, with: onWorker},
	"cron":        {value: "@daily", shows: `schedule: .@daily`, with: onWorker + " --dry-run"},
	"seeds":       {value: "7", shows: `searchRun.Tests=7\n`},
	"rule":        {value: "late-vote", shows: `searchRun.Rule=late-vote`},
	"variants":    {value: "7", shows: `Tests=7\n(?s:.*)Near=true`},
	"new-seeds":   {value: "true", shows: `NewSeedsOnly=true`, with: "--variants=7"},
	"after":       {value: "rotation.json", shows: `After.Reported.Kind=stale-read`},
	"shrink":      {value: "7s", shows: `searchRun.Shrink=7s`},
	"base":        {value: "v1", shows: `searchRun.Base=v1`},
	"debug":       {value: "true", shows: `newDebugSession`},
	"debug-at":    {value: "7s", shows: `harnessInspect=7s`, isLate: true},
	"debug-node":  {value: "n2", shows: `harnessInspect=n2`, isLate: true},

	"rules list":      {value: "true", shows: `late-vote`},
	"compare repeat":  {value: "7", shows: `compareRun.Repeat=7`},
	"compare rules":   {value: "reads", shows: `compareRun.Rules=reads`},
	"nightly search":  {value: "true", shows: `Matrix.searched`},
	"nightly only":    {value: "raftnode-*", shows: `nightlyRun.Only=raftnode-`},
	"nightly repeat":  {value: "7", shows: `Matrix.Repeat=7`},
	"nightly collect": {value: "true", shows: `Task.Collect=true`, with: onWorker},
	"keep-days":       {value: "9", shows: `Keep.Days=9`},
	"resume":          {value: "true", shows: `nightlyRun.Resume=true`},
	"nightly list":    {value: "true", shows: `with a total time limit`},

	"nightly image":           {value: "other", shows: `(runJob.Image|plan.image)=other`, with: onWorker},
	"nightly kube-context":    {value: "other", shows: `(Client.Context|plan.kube-context)=other`, with: onWorker},
	"nightly kube-namespace":  {value: "other", shows: `(Client.Namespace|plan.kube-namespace)=other`, with: onWorker},
	"simulate image":          {value: "other", shows: `runJob.Image=other`, with: onWorker},
	"simulate kube-context":   {value: "other", shows: `Client.Context=other`, with: onWorker},
	"simulate kube-namespace": {value: "other", shows: `Client.Namespace=other`, with: onWorker},
	"nightly merge runs":      {value: "other", shows: `mergeNights=other`},

	"clean config":          {value: "other.yaml", shows: `cleanRuns=elsewhere`},
	"clean runs":            {value: "other", shows: `cleanRuns=other`},
	"clean cluster":         {value: "kubernetes", shows: `cleanKubernetes`},
	"clean hosts":           {value: "other,b,c", shows: `cleanHosts.Hosts=other`},
	"clean ssh-key":         {value: "other", shows: `cleanHosts.Key=other`, with: "--hosts=a,b,c"},
	"clean ssh-known-hosts": {value: "other", shows: `cleanHosts.KnownHosts=other`, with: "--hosts=a,b,c"},
	"clean ssh-config":      {value: "other", shows: `cleanHosts.Config=other`, with: "--hosts=a,b,c"},
	"clean kube-context":    {value: "other", shows: `cleanKubernetes.Context=other`},
	"clean kube-namespace":  {value: "other", shows: `cleanKubernetes.Namespace=other`},
	"force":                 {value: "true", shows: `cleanRuns=true\n(?s:.*)cleanLocal=true\n(?s:.*)cleanDocker.Force=true`},
	"max-size":              {value: "7GiB", shows: `limitSize=7GiB`},

	"confidence":  {value: "0.7", shows: `shrinkRun.Confidence=0.7`},
	"checker":     {value: "logs", shows: `shrinkRun.Checker=logs`},
	"shrink runs": {value: "other", shows: `shrinkRun.Runs=other`},
	"good":        {value: "v7", shows: `bisectRun.Good=v7`},
	"bad":         {value: "v7", shows: `bisectRun.Bad=v7`},
	"build-time":  {value: "7s", shows: `bisectRun.BuildTime=7s`},

	"save":           {value: "failed", shows: `regressSave=failed\nregressSave=saved.first`, with: "first"},
	"corpus":         {value: "more", shows: `name: regress-second`},
	"regress repeat": {value: "7", shows: `run 7 of 7`, isLate: true},
	"regress runs":   {value: "other", shows: `runs: other`},
	"explore":        {value: "7s", shows: `showCall.Args=--budget=7s`, isLate: true},
	"verbose":        {value: "true", shows: `!showCall.Args=--quiet`},

	"orders":                  {value: "orders.txt", shows: `writeOrders=orders.txt`},
	"check workload":          {value: "bank", shows: `judgeFile\S*Workload=bank`},
	"check consistency":       {value: "sequential", shows: `judgeFile\S*Consistency=sequential`},
	"initial":                 {value: "7", shows: `judgeFile\S*Initial=7`},
	"allow-negative-balances": {value: "true", shows: `judgeFile\S*NegativeBalances=true`},
	"total":                   {value: "7", shows: `judgeFile\S*Total=7`},
	"lease":                   {value: "7s", shows: `judgeFile\S*Lease=7s`},
	"model":                   {value: "own.star", shows: `judgeFile\S*Model=own.star`},
	"mapping":                 {value: "other.yaml", shows: `judgeFile\S*Mapping=other.yaml`},
	"check check-timeout":     {value: "7s", shows: `judgeFile\S*CheckTimeout=7s`},
	"check check-memory":      {value: "7GiB", shows: `judgeFile\S*CheckMemory=7GiB`},
	"check require-complete":  {value: "false", shows: `judgeFile\S*AllowIncomplete=true`},

	"listen":     {value: "127.0.0.1:7", shows: `serveListen=127.0.0.1:7`},
	"serve runs": {value: "missing", shows: `stat missing`},
	"markdown":   {value: "true", shows: `stdout=# `},

	"client":              {value: "python", shows: `created capsize_client.py`},
	"node":                {value: "no-port", shows: `"no-port" for --node: want host:port`},
	"ci":                  {value: "github", shows: `workflows.capsize.yml`, with: withCI},
	"repository":          {value: "https://example.org/other", shows: `example.org/other`, with: withCI},
	"ref":                 {value: "v7.7", shows: `v7\.7`, with: withCI},
	"init system":         {value: "mine.yaml", shows: `created mine.yaml`},
	"init system-version": {value: "nowhere", shows: `"nowhere" for --system-version: want a directory`},
}

// rowOf returns the row of a flag. For a key of a plan it completes or makes one.
func rowOf(cmd *cobra.Command, command, flag string) (row flagRow, exists bool) {
	if row, exists = flagRows[command+" "+flag]; !exists {
		row, exists = flagRows[flag]
	}
	for key, usual := range plankey.Values(new(harness.DefaultPlan())) {
		if key.Name != flag || cmd.Flag("config") == nil {
			continue
		}
		if !exists {
			row.value = otherValue(usual)
		}
		if row.shows == "" {
			row.shows = `plan\.` + flag + "=" + regexp.QuoteMeta(row.value) + "\n"
		}
		return row, true
	}
	return row, exists && row.shows != ""
}

// otherValue returns a value for the flag of a key that differs from the default.
func otherValue(usual reflect.Value) string {
	switch usual := usual.Interface().(type) {
	case bool:
		return fmt.Sprint(!usual)
	case *bool:
		return "true"
	case time.Duration:
		return "7m0s"
	case harness.Bytes:
		return "7KiB"
	case int, uint64, float64:
		return "7"
	}
	return "other"
}

// flagBench calls the commands in a directory with the files that the rows name.
type flagBench struct {
	*witness
	t       *testing.T
	webhook string
	// before has the results of the command lines without the flag.
	before map[string][2]string
}

func newFlagBench(t *testing.T) *flagBench {
	b := &flagBench{witness: newWitness(t), t: t, before: make(map[string][2]string)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "", http.StatusTeapot) // The command prints that.
	}))
	t.Cleanup(server.Close)
	b.webhook = server.URL
	t.Chdir(t.TempDir())
	t.Setenv("GITHUB_ACTIONS", "")
	t.Setenv("PATH", filepath.Join(must(os.Getwd()), "bin")+string(filepath.ListSeparator)+os.Getenv("PATH"))
	for name, text := range map[string]string{
		"other.yaml":      "keys: 9\nruns: elsewhere",
		"virtual.yaml":    "cluster: virtual\nseed: 1",
		"supervised.yaml": "cluster: virtual\nseed: 1\nnode-binary: /bin/true",
		"matrix.yaml":     "tests: [{faults: [kill, pause]}]",
		"kill.yaml":       "steps: [{at: 1s, duration: 1s, fault: kill}]",
		"rotation.json":   `{"reported": [{"kind": "stale-read"}]}`,
		"store.yaml": `{name: store, ports: {client: {number: 1}}, start: [store, '{{.Setting "size"}}'], vary: {size: [1, 2]},
			client: {get: {method: GET, path: '/{{.Key}}', answers: [{status: 200, means: ok, value: body}]},
			put: {method: PUT, path: '/{{.Key}}', body: '{{.Value}}', answers: [{status: 200, means: ok}]}}}`,
		"history.edn": "", "child/plan.yaml": "", "bin/gdb": "", "other": "",
		"saved/first/plan.yaml": "nodes: 3", "more/second/plan.yaml": "nodes: 3",
	} {
		text = strings.ReplaceAll(text, "\t", " ")
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	b.makeFailedRun()
	return b
}

// makeFailedRun creates the directory of the run that the commands and the witness name.
func (b *flagBench) makeFailedRun() {
	dir := rundir.Directory("failed")
	err := errors.Join(os.RemoveAll("failed"), os.Mkdir("failed", 0o755), os.WriteFile(dir.Facts(), []byte("{}"), 0o644))
	if err := errors.Join(err, must(histories.Create(dir.History(), histories.Header{Run: "failed"})).Close()); err != nil {
		b.t.Fatal(err)
	}
}

// rootWithOnly spares the commands with many flags the time for defining those of all the others.
func rootWithOnly(name string) *cobra.Command {
	status := new(harness.Status)
	create := map[string]func(*harness.Status) *cobra.Command{
		"run": newRun, "rules": newRules, "compare": newCompare, "conform": newConform, "doctor": newDoctor,
		"explore":  func(s *harness.Status) *cobra.Command { return newExplore(nil, s) },
		"simulate": func(s *harness.Status) *cobra.Command { return newSimulate(nil, s) },
		"nightly":  func(s *harness.Status) *cobra.Command { return newNightly(nil, s) },
	}[name]
	if create == nil {
		return newRoot(status)
	}
	return newRootWith(func(root *cobra.Command) { root.AddCommand(create(status)) })
}

// call runs a command line, and returns what has arrived, what was printed, and what init has created. refusal is the
// text of a usage error.
func (b *flagBench) call(line string, goesOn bool) (seen, refusal string) {
	b.Reset()
	b.goesOn = goesOn
	args := strings.Fields(strings.Replace(line, webhookHere, b.webhook, 1))
	if args[0] == "init" {
		defer b.t.Chdir(must(os.Getwd()))
		b.t.Chdir(b.t.TempDir())
	}
	if goesOn {
		defer b.makeFailedRun() // The repetition of a simulation removes a run that has passed.
	}
	var stdout, stderr bytes.Buffer
	root := rootWithOnly(args[0])
	root.SetArgs(args)
	root.SetOut(&stdout)
	root.SetErr(&stderr)
	err := root.ExecuteContext(b.t.Context())
	switch args[0] {
	case "config":
		plan := harness.DefaultPlan()
		_ = yaml.Unmarshal(stdout.Bytes(), &plan) // After an error the plan lacks the value.
		b.write("config", reflect.ValueOf(plan))
	case "init":
		_ = filepath.WalkDir(".", func(path string, _ fs.DirEntry, _ error) error {
			text, _ := os.ReadFile(path) // A directory has none.
			_, err := b.Write(text)
			return err
		})
	}
	if errors.As(err, new(*harness.UsageError)) || err != nil && strings.Contains(err.Error(), "none of the others can be") {
		refusal = err.Error()
	}
	printed := strings.ReplaceAll(stderr.String(), "answer 418", "webhook was called")
	return fmt.Sprintf("%s\nstdout=%s\nstderr=%s\nerror=%v\n", b, &stdout, printed, err), refusal
}

// try adds a flag to a form of a command, and reports whether it has had its effect. Otherwise it must be refused.
func (b *flagBench) try(command, form, flag string, row flagRow) (hasArrived bool) {
	pattern, isHidden := strings.CutPrefix(row.shows, "!")
	compiled := regexp.MustCompile(pattern)
	shows := func(seen string) bool { return compiled.MatchString(seen) != isHidden }
	without := fmt.Sprint(command, " ", row.with, " ", form)
	key := fmt.Sprint(without, row.isLate)
	if _, isKnown := b.before[key]; !isKnown {
		seen, refusal := b.call(without, row.isLate)
		b.before[key] = [2]string{seen, refusal}
	}
	before, refusal := b.before[key][0], b.before[key][1]
	if refusal != "" && row.with != "" && !strings.Contains(refusal, flag) { // This form does not allow the others.
		row.with = ""
		return b.try(command, form, flag, row)
	}
	line := fmt.Sprintf("%s --%s=%s", without, flag, row.value)
	seen, refusal := b.call(line, row.isLate)
	switch {
	case shows(seen) && !shows(before):
		return true
	case strings.Contains(refusal, flag) || strings.HasPrefix(refusal, "--debug repeats one run"):
	case !strings.Contains(form, "--"+flag) && !slices.Contains(unseenIn[command+" "+form], flag):
		b.t.Errorf("%s is not refused, and %#q does not tell it from the line without the flag:\n%.300s", line, row.shows,
			seen[strings.LastIndex(seen, "\nstderr="):])
	}
	return false
}

// unseenIn has the flags whose effects cannot show in one of the forms.
var unseenIn = map[string][]string{
	"simulate --config=virtual.yaml": {"parallel"}, // It applies to the variants of a failure, as rerun_test.go shows.
}

func TestEachFlagOfEachCommandHasItsEffectOrIsRefused(t *testing.T) {
	testenv.Slow(t)
	for queue := newRoot(new(harness.Status)).Commands(); len(queue) > 0; queue = queue[1:] {
		cmd := queue[0]
		queue = append(queue, cmd.Commands()...)
		command := strings.TrimPrefix(cmd.CommandPath(), "checker ")
		t.Run(command, func(t *testing.T) { newFlagBench(t).tryAll(cmd, command) })
	}
}

func (b *flagBench) tryAll(cmd *cobra.Command, command string) {
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		row, exists := rowOf(cmd, command, flag.Name)
		if !exists || forms[command] == nil {
			b.t.Errorf("%s --%s needs a row in flagRows, and its command one in forms", command, flag.Name)
			return
		}
		hasArrived := false
		for _, form := range forms[command] {
			hasArrived = b.try(command, form, flag.Name, row) || hasArrived
		}
		if !hasArrived && !flag.Hidden {
			b.t.Errorf("the help of %s has --%s, but it has had no effect", command, flag.Name)
		}
	})
}

func TestTheFlagOfAnotherClusterIsRefusedButItsKeyIsNot(t *testing.T) {
	b := newFlagBench(t)
	t.Setenv("CAPSIZE_KUBE_CONTEXT", "other")
	if err := os.WriteFile("every.yaml", []byte("image: other\nssh-key: other\nprobe-port: 21000"), 0o600); err != nil {
		t.Fatal(err)
	}
	for line, refused := range map[string]string{
		"run --image=other":                                "--image",
		"run --cluster=docker --base-port=21000":           "--base-port",
		"rules --cluster=docker --ssh-key=other":           "--ssh-key",
		"doctor --kube-namespace=other":                    "--kube-namespace",
		"conform --ssh-config=other":                       "--ssh-config",
		"compare raftnode raftnode --image=other":          "--image",
		"explore --workers=2 --kube-privileges=restricted": "--kube-privileges",
		"nightly --search --kube-context=other":            "--kube-context",
		"nightly --search --collect":                       "--collect",
		"nightly matrix.yaml --collect":                    "--collect",
		"run --config=every.yaml":                          "",
		"run --cluster=docker --image=other":               "",
		"explore --workers=2 --image=other":                "",
		"config --ssh-key=other":                           "",
		"clean --kube-namespace=other":                     "",
	} {
		_, refusal := b.call(line, false)
		if (refusal == "") != (refused == "") || refused != "" && !strings.HasPrefix(refusal, refused+" has no effect") {
			t.Errorf("checker %s: the refusal is %q, want one of %q", line, refusal, refused)
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
