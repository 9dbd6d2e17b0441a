package command

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/systems"
)

var plainName = lazy.Compile(`^[a-zA-Z0-9][a-zA-Z0-9._-]{0,60}$`)

// compile validates the file, and parses its templates and expressions.
func (s *Spec) compile() (err error) {
	if !plainName.MatchString(s.Name) {
		return fmt.Errorf("name: %q: want letters, digits, dot and dash", s.Name)
	}
	if len(s.Start) == 0 && s.Image == "" {
		return errors.New("start: want the command line of a node, or an image")
	}
	if len(s.Args) > 0 && (s.Image == "" || len(s.Start) > 0) {
		return errors.New("args: only the entry point of an image gets them; start is a whole command line")
	}
	if _, ok := s.Ports["client"]; !ok {
		return errors.New(`ports: want one named "client"; give it peer: true if the nodes connect to it too`)
	}
	for name, port := range s.Ports {
		if port.Number < 1 || port.Number > 65535 {
			return fmt.Errorf("ports: %s: number %d: want 1 to 65535", name, port.Number)
		}
	}
	for _, size := range s.ClusterSizes {
		if size < 1 {
			return fmt.Errorf("cluster-sizes: %d: want numbers of nodes, such as [1, 3, 5]", size)
		}
	}
	if _, known := s.Ports[s.Failpoints]; s.Failpoints != "" && !known {
		return fmt.Errorf("failpoints: %q: want the name of a port", s.Failpoints)
	}
	if _, err := filepath.Match(s.WALFiles, ""); err != nil {
		return fmt.Errorf("wal-files: %q: %w", s.WALFiles, err)
	}
	if err := s.checkPaths(); err != nil {
		return err
	}
	if s.Trace != "" && !filepath.IsLocal(s.Trace) {
		return fmt.Errorf("trace: %q: want a file below the node's directory", s.Trace)
	}
	for _, node := range s.Traits.NeverLead {
		if !nodeName.MatchString(node) {
			return fmt.Errorf("never-lead: %q: want the name of a node, such as n3", node)
		}
	}
	if s.ServeWithin != "" {
		if _, err := systems.ParseServeWithin(s.ServeWithin); err != nil {
			return fmt.Errorf("serve-within: %q: %w", s.ServeWithin, err)
		}
	}
	for _, compile := range []func() error{
		s.compileSettings, s.compileNode, s.checkStartAfter, s.checkSurvives, s.compileLines, s.compileGroups,
		s.compileReady, s.compileEmergencies, s.checkKnown, s.checkLock, s.checkVirtualDate, s.checkAliases,
	} {
		if err := compile(); err != nil {
			return err
		}
	}
	for i := range s.Form {
		if err := s.Form[i].compile(s, fmt.Sprintf("form[%d]", i)); err != nil {
			return err
		}
	}
	if s.Stop != nil {
		if err := s.Stop.compile(); err != nil {
			return err
		}
	}
	if s.expected, err = expression("expected-errors", secrets.HiddenPattern(s.Expected)); err != nil {
		return err
	}
	for name := range s.Releases {
		if _, err := s.InRelease(name); err != nil {
			return err
		}
	}
	return s.compileRequests()
}

// VirtualStart returns the time of virtual-date; zero if the file has none.
func (s *Spec) VirtualStart() time.Time {
	for _, layout := range []string{time.DateOnly, time.RFC3339} {
		if start, err := time.Parse(layout, s.VirtualDate); err == nil {
			return start.UTC()
		}
	}
	return time.Time{}
}

func (s *Spec) checkVirtualDate() error {
	if year := s.VirtualStart().Year(); s.VirtualDate != "" && (year < 2000 || year > 2099) {
		return fmt.Errorf("virtual-date: %q: want a day of the years 2000 to 2099, such as 2026-01-01", s.VirtualDate)
	}
	return nil
}

func (s *Spec) checkSurvives() error {
	for _, value := range s.Traits.Survives {
		switch {
		case !slices.Contains(declared.Survivable, value):
			return fmt.Errorf("survives: %q: want one of %s", value, strings.Join(declared.Survivable, ", "))
		case value == declared.UnresolvedNames && !s.PeersByName:
			return fmt.Errorf("survives: %s needs peers-by-name", value)
		case declared.NeedsData(value) && s.Data == "":
			return fmt.Errorf("survives: %s needs data", value)
		}
	}
	return nil
}

func (s *Spec) checkStartAfter() error {
	switch pause, err := time.ParseDuration(s.StartAfter); {
	case s.StartAfter == systems.Serving && len(s.Form) > 0:
		return errors.New("start-after: want a duration, because no node serves before the steps of form")
	case s.StartAfter != "" && s.StartAfter != systems.Serving && (err != nil || pause <= 0):
		return fmt.Errorf("start-after: %q: want serving, or a duration such as 2s", s.StartAfter)
	}
	return nil
}

// compileNode validates what can differ between releases.
func (s *Spec) compileNode() (err error) {
	for _, file := range s.Files {
		if file.From == "" || !s.allowsPath(file.To) {
			return fmt.Errorf("files: from %q to %q: want a file, and a path below the node's directory, %s",
				file.From, file.To, orFixedPath)
		}
	}
	key, words := "start", s.Start
	if len(words) == 0 {
		key, words = "args", s.Args
	}
	if s.start, err = parseTemplates(key, words); err != nil {
		return err
	}
	s.env, err = parseTemplates("env", s.Env)
	return err
}

func (s *Spec) compileRequests() (err error) {
	if err := s.compileMembers(); err != nil {
		return err
	}
	if err := s.compileRecreate(); err != nil {
		return err
	}
	if err := s.compileMaintenance(); err != nil {
		return err
	}
	if err := s.compileApplication(); err != nil {
		return err
	}
	if err := s.checkDeclared(); err != nil {
		return err
	}
	c := &s.Client
	requests := c.Get != nil || c.GetStale != nil || c.Put != nil || c.CAS != nil || c.Operations != nil ||
		c.Delete != nil || c.Watch != nil
	switch {
	case len(s.Client.Program) > 0 && requests:
		return errors.New("client: want either a program or requests")
	case len(s.Client.Program) == 0 && len(s.Client.Workloads) > 0:
		return errors.New("client.workloads: only a program has this key; client.operations has the requests of other " +
			"workloads")
	case len(s.Client.Program) == 0 && s.Client.Swaps != nil:
		return errors.New("client.swaps: only a program has this key; client.cas is the request of a compare-and-swap")
	case len(s.Client.Program) == 0 && (c.Deletes || c.Watches):
		return errors.New("client: only a program has the keys deletes and watches; delete and watch are the requests")
	case len(s.Client.Program) == 0 && s.Status != nil && s.Status.Program:
		return errors.New("status.program: want client.program too")
	case len(s.Client.Program) == 0 && s.State != nil && s.State.Program:
		return errors.New("state.program: want client.program too")
	}
	if s.Client.program, err = parseTemplates("client.program", s.Client.Program); err != nil {
		return err
	}
	for name, r := range map[string]*Request{
		"client.get": s.Client.Get, "client.get-stale": s.Client.GetStale, "client.put": s.Client.Put,
		"client.cas": s.Client.CAS,
	} {
		if r == nil {
			continue
		}
		returns := number
		if r == s.Client.Put {
			returns = nothing
		}
		if err := r.compileOperation(name, returns); err != nil {
			return err
		}
	}
	for _, compile := range []func() error{
		c.compileOperations, c.compileKeepOfAcquire, c.compileDelete, s.compileWatch, s.compileDuplicates,
	} {
		if err := compile(); err != nil {
			return err
		}
	}
	if s.Status != nil {
		if err := s.Status.compile(s); err != nil {
			return err
		}
	}
	if s.State != nil {
		return s.State.compile(s)
	}
	return nil
}

func (s *Stop) compile() (err error) {
	keepsDefault := s.Signal == "" && len(s.Command) == 0 && s.Within != 0
	if (s.Signal == "") == (len(s.Command) == 0) && !keepsDefault {
		return errors.New("stop: want either a signal or a command")
	}
	if s.Within != 0 && (s.Within < 100*time.Millisecond || s.Within > 10*time.Minute) {
		return fmt.Errorf("stop.within: %s: want 100ms to 10m, such as 10s", s.Within)
	}
	if s.Signal != "" && !slices.Contains([]string{"TERM", "INT", "QUIT", "HUP", "USR1", "USR2"}, s.Signal) {
		return fmt.Errorf("stop.signal: %q: want TERM, INT, QUIT, HUP, USR1 or USR2", s.Signal)
	}
	s.command, err = parseTemplates("stop.command", s.Command)
	return err
}

// etcdStatus is the path of etcd's status. Its term is that of the last entry that the node applied
// (EtcdServer.setTerm).
const etcdStatus = "/v3/maintenance/status"

func (s *Status) compile(spec *Spec) (err error) {
	if s.Program {
		selectors := s.Match + s.Leader + s.Term + s.Last + s.Commit + s.Snapshot + s.Members + s.Incarnation
		if len(s.Command) > 0 || s.Method+s.Path+s.Body+s.Port+selectors != "" || s.isSet() {
			return errors.New("status: want no request, command or selector with program: true")
		}
		return nil
	}
	if len(s.Command) > 0 && s.PerGroup {
		return errors.New("status.per-group: a command must print all groups: use each or group")
	}
	s.call = Call{Request: s.Request, Port: s.Port, Command: s.Command}
	sample := sampleOperation
	if len(s.Command) > 0 {
		sample = nil
	}
	if err := spec.compileCall("status", "status", &s.call, sample); err != nil {
		return err
	}
	if s.match, err = expression("status.match", s.Match); err != nil {
		return err
	}
	if s.leader, err = parseCondition("status.leader", s.Leader); err != nil {
		return err
	}
	if s.Path == etcdStatus {
		s.AppliedTerm = true // older files for etcd do not have the key
	}
	if s.Members != "" && !s.isSet() {
		return errors.New("status.members: want per-group, each or group too")
	}
	if s.members, err = parseSelector("status.members", s.Members); err != nil {
		return err
	}
	if s.term, err = parseSelector("status.term", s.Term); err != nil {
		return err
	}
	for _, index := range s.indexes(new(histories.Status)) {
		if *index.selector, err = parseSelector("status."+index.key, index.text); err != nil {
			return err
		}
	}
	if err := checkGroups(s.match, s.term, s.members, s.last, s.commit, s.snapshot); err != nil {
		return err
	}
	return s.ByGroup.compile("status", s.Match)
}

func (s *State) compile(spec *Spec) (err error) {
	if s.Program {
		if s.Method+s.Path+s.Body+s.Port+s.At+s.Incarnation != "" || len(s.Parts) > 0 || s.isSet() {
			return errors.New("state: want no request or selector with program: true")
		}
		return nil
	}
	s.call = Call{Request: s.Request, Port: s.Port}
	if err := spec.compileCall("state", "state", &s.call, sampleOperation); err != nil {
		return err
	}
	if err := s.ByGroup.compile("state", ""); err != nil {
		return err
	}
	if s.At == "" || len(s.Parts) == 0 {
		return errors.New("state: want at, and parts")
	}
	if s.at, err = parseSelector("state.at", s.At); err != nil {
		return err
	}
	s.parts = make(map[string]selector)
	for name, where := range s.Parts {
		if s.parts[name], err = parseSelector("state.parts."+name, where); err != nil {
			return err
		}
	}
	return nil
}

// compileOperation compiles the request of an operation.
func (r *Request) compileOperation(name string, returns result) error {
	if len(r.Answers) == 0 {
		return fmt.Errorf("%s.answers: want at least one rule: without rules every operation is indeterminate", name)
	}
	template := parseRequestTemplate
	if returns == numbers || returns == lists {
		template = parseTransactionTemplate
	}
	return r.compile(name, template, returns)
}

func (r *Request) compile(
	name string, template func(where, s string) (textTemplate, error), returns result,
) (err error) {
	r.returns = returns
	path, err := r.compileMethod(name)
	if err != nil {
		return err
	}
	if r.path, err = template(name+".path", path); err != nil {
		return err
	}
	if r.body, err = template(name+".body", r.Body); err != nil {
		return err
	}
	if err := r.compileHeaders(name, template); err != nil {
		return err
	}
	return r.compileAnswers(name)
}

func (r *Request) compileAnswers(name string) (err error) {
	r.where = name
	returns := r.returns
	for i := range r.Answers {
		a, where := &r.Answers[i], fmt.Sprintf("%s.answers[%d]", name, i)
		switch a.Means {
		case meansOK, meansNotFound, meansRefused, meansNotLeader, meansFail, meansUnknown:
		case meansCompacted:
			if returns != changes {
				return fmt.Errorf("%s.means: only an answer to client.watch can mean %s", where, a.Means)
			}
		default:
			return fmt.Errorf("%s.means: %q: want ok, not-found, refused, not-leader, fail or unknown", where, a.Means)
		}
		if err := a.compileStatus(where, r.grpc != nil); err != nil {
			return err
		}
		if a.Leader != "" && a.Means != meansNotLeader {
			return fmt.Errorf("%s.leader: only a rule with means: not-leader can select the leader", where)
		}
		needsValue := returns != nothing && returns != changes && returns != lockToken && name != "client.cas"
		if a.Means == meansOK && needsValue && a.Value == "" {
			return fmt.Errorf("%s.value: want the path of the value in the answer", where)
		}
		if a.Value != "" && returns == nothing {
			return fmt.Errorf("%s.value: answers to this request have no value", where)
		}
		if a.match, err = expression(where+".match", a.Match); err != nil {
			return err
		}
		if a.condition, err = parseCondition(where+".if", a.If); err != nil {
			return err
		}
		if a.value, err = parseSelector(where+".value", a.Value); err != nil {
			return err
		}
		if a.revision, err = parseSelector(where+".revision", a.Revision); err != nil {
			return err
		}
		if a.leader, err = parseSelector(where+".leader", a.Leader); err != nil {
			return err
		}
		if err := checkGroups(a.match, a.value, a.revision, a.leader); err != nil {
			return err
		}
	}
	return nil
}

// expression compiles a regular expression. It returns nil for an empty pattern.
func expression(where, pattern string) (*regexp.Regexp, error) {
	if pattern == "" {
		return nil, nil
	}
	compiled, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", where, err)
	}
	return compiled, nil
}

var nodeName = lazy.Compile(`^n[1-9]\d*$`)
