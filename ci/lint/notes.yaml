# Every note, warning and remark of a verdict line, with the reason why the exit status may be 0 beside it. A CI job
# reads only that status, so a note must never be the only sign that something was left unchecked.
#
# notes_test.go fails if the code has a note that this file lacks, and prints the line to add. Put that line into a row
# whose reason is true of the note, or write a new row with one of these keys:
#
#   complete    says why nothing was left unchecked.
#   allowed-by  names the statement of the user that allows what was left unchecked.
#   not-valid   says why the status is not 0 beside the note.
#   passes-on   is for code that only copies or prints the notes of other rows.
#
# If none of them is true, make the verdict unknown with Limits.MarkIncomplete or Env.LeaveUnchecked.

# Runs: what was left unchecked by a statement of the user
- allowed-by: >-
    `require-complete` is false, as it is in the runs of earlier releases. Otherwise the verdict is unknown.
  notes:
    - "harness: interrupted after %.1f s: the verdict covers what"
    - "harness: interrupted before the clients started: nothing was recorded"
    - "harness: interrupted during the simulation: the verdict covers only"
    - "historyfile: the old and the new values in the"
    - "processes: unreadable line"
    - "verdict: the check is incomplete, so the promised model"
- allowed-by: >-
    The system file or the adapter declares no source for this check, such as `trace`, `state`, `revision`,
    `leader-line`, `expected-errors`, the indexes of `status`, `reads`, `swaps`, a lease or assertions. A declared
    `trace` or `revision` that gives nothing makes the run unknown.
  notes:
    - "application: Check adds checkers.NeedReads"
    - "application: there is no read"
    - "command: compare-and-swap is not tested: add `swaps: true` to"
    - "consensus: the system does not report leaders with their"
    - "consensus: the system's nodes do not report their state"
    - "operations: Check adds checkers.NeedErrors"
    - "operations: no answer came with a revision"
    - "plainlock: Check adds checkers.NeedLease"
    - "plainlock: the system file does not say how long"
    - "probe: no write was demanded of the healed cluster"
    - "processes: the system reported no assertion"
    - "simulation: the server has no method CompareAndSwap, so clients"
    - "statuses: Check adds checkers.NeedIndexes"
    - "statuses: no status has a last index and a"
    - "traces: checkTerms adds checkers.NeedTraces"
    - "traces: the system writes no traces, and its nodes"
- allowed-by: >-
    The system file declares no working way to find the leader, so each node is taken for it in turn. A selector that
    is declared but never matches makes the run unknown, unless `require-complete` is false or the run is too short to
    show that. The pattern of a built-in system can only be outdated by a release that --system-version names.
  notes:
    - "consensus: and the statuses do not prove a"
    - "deploy: no status, log line or answer has revealed"
    - "verdict: Status or LeaderLine in the adapter's Capabilities"
    - "verdict: `status.leader` gave true for no node, so no"
    - "verdict: `status.term` selected no term in any answer, so"
    - "verdict: a working `status` or `leader-line` in the system"
    - "verdict: faults can aim at the leader only with"
- allowed-by: >-
    The system file does not promise this behaviour in `survives`, `stop.within`, `members` or `serve-within`, and
    Raft does not demand it.
  notes:
    - "disturb: %s, because only the leader lists the members"
    - "disturb: --probe-faults ended early"
    - "service: Raft does not demand service while a disk"
    - "service: no time limit is set (--serve-within)"
    - "verdict: %s still ran %s after it was asked"
    - "verdict: no update succeeded for %s from %s on"
    - "checks: --probe-each-node could not make"
    - "checks: no node was stopped for --probe-each-node: that takes"
- allowed-by: >-
    --time-limit, --rate, --concurrency and the faults that the user has chosen leave no occasion for this check. The
    run must still meet every need of a valid run.
  notes:
    - "checkers: the clients did not ask every node of"
    - "checkers: while faults were active, no connected quorum stayed"
    - "traces: no write of an entry lies between two"
    - "verdict: no compare-and-swap got an answer while the cluster"
    - "verdict: the first fault began so late that only"
- allowed-by: >-
    The user has chosen this fault or this schedule, after which the check does not apply, or which replaces the steps
    that a flag would add. The history is judged whole.
  notes:
    - "cli: note: no faults are injected, because this is"
    - "cli: note: unlike in Maelstrom"
    - "checks: the traces end at the first %s, after"
    - "harness: no node is upgraded to %s: the schedule"
    - "harness: the answers are not compared across the upgrade"
    - "verdict: an error on %s may come from the"
    - "verdict: faults of this run that a correct system"
- allowed-by: >-
    The faults are the default ones, those of a group, or those of `optional-faults`, which means those that the
    cluster supports. A run is refused if a fault that the user has named cannot happen.
  notes:
    - "harness: faults, because"
    - "harness: skipped, not supported on this cluster"
    - "results: %d without faults"
    - "ssh: faults of the network and of disks do"
    - "ssh: the system is %s, and most faults need"
- allowed-by: >-
    An entry of `known` accepts the finding, and whatever its cause has cut off. A search is unknown if that happens
    to most of its tests.
  notes:
    - "results: with known findings"
    - "followup: a failure counts as the known finding %q"
    - "followup: the release %s failed %d of %s with"
    - "tally: known findings in"
    - "verdict: %s of %s, such as: %s; %s"
    - "verdict: No new violation until %s, when the known"
    - "verdict: No new violation, but %s (%s)"
    - "verdict: a known bug has ended the test"
- allowed-by: >-
    --ready-limit says how long the nodes may take to become voters. Those that remain learners count for no quorum,
    and every check runs.
  notes:
    - "verdict: the tests began although not every node had"
- allowed-by: >-
    The system file gives the change no `shown-by`, or a `retention` that keeps hardly any value, or the user has
    chosen another workload than `pairs`. With `shown-by`, a change that cannot be read back makes the run unknown.
  notes:
    - "command: a value may vanish after %s, so hardly"
    - "command: no test sends so many changes, so this"
    - "command: only the latest value must stay, so hardly"
    - "lostchanges: a loss would not be noticed, because %s"
    - "lostchanges: only --workload pairs, the rules and a search"
    - "lostchanges: switchToPairs adds noPair"
    - "lostchanges: the change %s %s"
- allowed-by: >-
    The system file has no key that would bring about this situation, such as a snapshot or a transfer, and none that
    promises that followers answer. The answers of the leader are compared in all other situations.
  notes:
    - "application: %s was no longer compared as a follower"
    - "application: Check adds checkers.NeedSnapshots"
    - "checks: compareAnswers adds text"
- allowed-by: >-
    The user has chosen virtual time, and `packages` names no Go package for this command, or the program needs cgo. A
    fault that needs the command is refused if the user names it.
  notes:
    - "protocol: NewSystemOfFile adds NeedsPackage(key, dropped[key])"
    - "protocol: a command of"
    - "virtual: cgo cannot be simulated, so"
    - "protocol: newSystem adds NeedsPackage(status.command, line)"
- allowed-by: >-
    The user has chosen a fork or a release for which the manual promises no hooks, and the system file has neither
    `trace` nor `state`. If a working copy has lost a hook, its search is unknown unless `require-complete` is false.
    A single run claims only the checks that have run, and a saved test is unknown if its failure needs a lost hook.
  notes:
    - "libraries: Raft's invariants are not observed in"
    - "libraries: The check of"
    - "libraries: The state machines on %s are not compared"
    - "libraries: are not observed in"
    - "machines: Compare adds r.limit"
    - "machines: a process has several state machines, as for"
    - "machines: no snapshot of a test had data in"
    - "machines: the states of the state machines could not"
    - "machines: their snapshots are neither JSON nor gob, and"
    - "results: lost check"
    - "simulator: Raft's invariants were"
    - "verdict: addCaveats adds e.Error"
- allowed-by: >-
    The user has chosen real processes, or a program without such a library, so there is no library whose settings
    Capsize could lower.
  notes:
    - "harness: --library-snapshots has no effect on real processes, so"
    - "simulator: --library-snapshots had no effect, because it needs a"
- allowed-by: >-
    The system file has these rules for the answers. An operation that they leave indeterminate is judged as one that
    may have taken effect, and the needs `answer-rules` and `error-rules` limit their number.
  notes:
    - "command: %s.answers[%d]: this rule may accuse a correct system"
    - "command: %s.before[%d]: a refusal after this step is indeterminate"
    - "verdict: answers with the %s %s"
    - "verdict: some answers"
- allowed-by: >-
    Each excuse names the statement of the user, the recorded fact or the control on which it rests. The comment of
    its package lists each, which another test demands, and a guess makes the run unknown.
  notes:
    - "lostchanges: the application accepts no further value of the"
    - "verdict: noteSetAside adds aside.Prefix + o.String()"
    - "verdict: noteSetAside adds aside.Prefix + o.Summary()"

# Runs: nothing was left unchecked
- complete: >-
    The note says how the nodes, their hosts or the logins were set up. The same checks run as without it.
  notes:
    - "deploy: all nodes were started at once; if %s"
    - "deploy: killed runs have left the containers %s; to"
    - "harness: %s has changed since the first run, but"
    - "harness: checker clean would take this run for a"
    - "harness: never-lead: it names every node of this cluster"
    - "harness: real processes cannot repeat this test, because %v"
    - "harness: the cluster starts only if the nodes create"
    - "harness: the seed lets one thread of a node"
    - "harness: these calls have failed under the supervisor, as"
    - "harness: this is a copy of %s, which is"
    - "harness: this run tests the program in"
    - "jobs: note: the ConfigMap lacks %s, which may have"
    - "kubectl: a quota demands a limit, so each pod"
    - "kubectl: the namespace chooses the user of the pods"
    - "openssh: %d of ssh-agent"
    - "openssh: %s is no usable private key (%v)"
    - "openssh: does not exist"
    - "openssh: ssh-agent does not answer (%v)"
    - "phases: %s was stopped by a signal alone: %s"
    - "simulation: times count from the start of the seed"
    - "simulator: Capsize lowered the settings of the Raft library"
    - "ssh: perl is missing, so the ports of this"
    - "ssh: rejectIf adds args"
    - "ssh: remove the remains of killed runs: %v"
    - "ssh: removed the remains of killed runs: %s"
    - "ssh: the SFTP subsystem of sshd does not work"
    - "ssh: the login shell %s prints %.80q before each"
    - "ssh: the ports of this host are not tested"
    - "ssh: the probe port, UDP %d at %s, cannot"
    - "virtual: this test had another history in a process"
- complete: >-
    The note is about a file that only explains a run, and from which no checker decides.
  notes:
    - "cli: the reports of the run do not name"
    - "deploy: saveKeys adds err"
    - "deploy: the times of the log of %s were"
    - "harness: %s has the stacks of the running nodes"
    - "processes: further row"
    - "simulator: %s has only the first %d messages"
    - "simulator: saveKeys adds err"
    - "simulator: saveMessages adds err"
    - "timeline: after its healing"
    - "timeline: not healed"
- complete: >-
    The log keeps every line that a checker looks for. If there are too many of those, the checker is unknown.
  notes:
    - "deploy: noteCutLog adds launch.DescribeCut(node, logfile.Cut{…})"
    - "simulator: saveNode adds launch.DescribeCut(n.name, cut)"
- complete: >-
    The note says what the run has observed or checked, or that it checks more strictly than usual.
  notes:
    - "application: Compare adds after"
    - "application: up to %s in %s stayed the same"
    - "bridge: rejectDestination adds why"
    - "bridge: the node printed a line that is not"
    - "deploy: exited adds event.Error"
    - "checks: every node was seen to have a snapshot"
    - "followers: %s answers writes with an error while another"
    - "followers: the followers answered with errors only while they"
    - "harness: the shipped known findings of libraries have no"
    - "lostchanges: switchToPairs adds c.describePairs()"
    - "traffic: the faults have left no time for an"
    - "verdict: (in the script"
    - "verdict: Look at"
    - "verdict: a connected quorum did not serve"
    - "verdict: connected nodes listed different members for %s: %s"
    - "verdict: consistency models that the history violates: %s; that"
    - "verdict: or add it to `local-fields`"
    - "verdict: the known finding"
- complete: >-
    The operations of these clients are judged as indeterminate, and the final reads must still succeed.
  notes:
    - "traffic: some clients did not return within %s of"
- complete: >-
    Some applications answer with an error while a key has no data, and there is then nothing to compare. A request
    that never works, or an answer that is too long, makes the run unknown.
  notes:
    - "application: %s is not compared, because it gets no"
- complete: >-
    There is nothing to check, because a single node casts no votes, and a node without output has no line that could
    be wrong.
  notes:
    - "consensus: a single node needs no votes"
    - "processes: no node's log was kept"
- complete: >-
    The run has shown that the indexes in the statuses do not have the meaning that the check needs, so they say
    nothing about Raft. All other checks run.
  notes:
    - "search: `last` and `commit` in `status` are not judged"
    - "search: `last` and `commit` in `status` count only in"
    - "statuses: `last` and `commit` in `status` may mean something"
- complete: >-
    This is the verdict line of a valid run or search, or of the valid tests of a night, which claims what the
    checkers have found.
  notes:
    - "historyfile: No violation found in %d tests"
    - "regress: with other seeds and times"
    - "results: No failure"
    - "search: No violation in"
    - "search: so far, after"
    - "verdict: No violation found"

# Runs: the status is not 0
- not-valid: >-
    The note only accompanies a violation.
  notes:
    - "application: Compare adds c.found[0]"
    - "cli: explore adds nightly.Recognize(options.Plan.Runs, result)"
    - "compare: the run of %s with the seed %d"
    - "deploy: stopped early because of a violation at %s"
    - "nightly: the nights of %s have had a failure"
    - "trial: which it claims to support"
    - "verdict: Judge adds tried.adviceOnRefusals()"
    - "verdict: compare-and-swaps were refused although they found the expected"
    - "verdict: if the server reads the value of a"
    - "verdict: none succeeded, so check that `cas` sends .Expected"
    - "verdict: notePairs adds suspected[0].Error"
- not-valid: >-
    The checker of the application is unknown unless it has compared the answers or read the values back.
  notes:
    - "application: no change of a new key has succeeded"
    - "application: readAll adds last"
    - "application: the reads have returned no value that stays"
    - "lostchanges: %d of %d values of the change %s"
    - "lostchanges: judgeMissing adds a.describeSilence(promised[0])"
    - "lostchanges: the change %s could not be judged: %v"
    - "lostchanges: the change %s has `shown-by: %s`, but that"
- not-valid: >-
    A node has failed, a host is lost, a fault is not healed or the history is cut. Each of these is a finding, a
    missing need or a failure of the harness.
  notes:
    - "deploy: after the loss of %s at %.1f s"
    - "deploy: collect adds problems[i]"
    - "deploy: explainExit adds launch.ReadyAdvice"
    - "deploy: some faults could not be healed: %v"
    - "deploy: the healing of faults is not verified, but"
    - "members: the leader %s was still in a joint"
    - "rundir: the cluster did not recover"
    - "simulator: exited adds launch.ReadyAdvice"
    - "verdict: history.jsonl ends in the middle of a line"
    - "verdict: the run is incomplete"
- not-valid: >-
    This is the verdict line or the advice of a run that is not valid.
  notes:
    - "verdict: Stopped early"
    - "verdict: The harness failed, so there is no verdict"
    - "verdict: The harness failed: this run is no evidence"
    - "verdict: The harness lost"
    - "verdict: The run did not start, because"
    - "verdict: The run is"
    - "verdict: no violation was found; to accept that without"
    - "verdict: which a correct system may not survive"

# History files
- allowed-by: >-
    The user has passed this flag: --lease unknown, or a --consistency that says nothing about the old and the new
    values.
  notes:
    - "historyfile: a lease may end at any time, so"
    - "historyfile: changes return the old or the new value"
- allowed-by: >-
    The user has named no model, and the file or its directory says which workload of Maelstrom was run. --workload or
    --consistency overrides that.
  notes:
    - "historyfile: final reads are marked as Maelstrom marks them"
    - "historyfile: the history is not linearizable, and only the"
- allowed-by: >-
    The file that the user has passed does not have this part. Every operation that it does have is judged, and a
    model or a lease that needs the missing part makes the verdict unknown.
  notes:
    - "historyfile: Capsize has assumed"
    - "historyfile: a process with a number such as %d"
    - "historyfile: checked the terms that nodes reported; the history"
    - "historyfile: the beginning of the history is missing"
    - "jepsen: some operations have no :time in nanoseconds or"
    - "jepsen: the history has no invocations, so each operation"
    - "porcupinejson: no event has IsCreate, as in reports of"
- complete: >-
    The note says how the file was read. Every operation of a client is judged, and a part of a result whose meaning
    is unknown makes the verdict unknown.
  notes:
    - "historyfile: Almost all operations failed or timed out: %d"
    - "historyfile: a delete writes the value nil, which a"
    - "historyfile: counters begin with"
    - "historyfile: ignored fields were not judged; under output, a"
    - "historyfile: no read is marked as final, so the"
    - "historyfile: registers begin with"
    - "historyfile: the log has %d tests, each of which"
    - "historyfile: the order of the lines was used, although"
    - "historyfile: the value of --initial was not used, because"
    - "jepsen: a map or a vector is one value"
    - "jepsen: an operation is a line that ends with"
    - "jepsen: nil is a value like others, which registers"
    - "jepsen: registers begin with 0, as in jepsen.tests.causal"
    - "jepsen: the first :index is not 0, but nothing"
    - "jepsen: the value of a register is [version value]"
    - "jepsen: these processes have no number, so they are"
    - "jepsen: values are [key value], as in jepsen.independent"
    - "porcupinejson: a write has its value in Arg1"
    - "porcupinejson: ranges, conditions, revisions and compactions are checked on"
    - "porcupinejson: the register begins with 0"
- complete: >-
    The model is still decided, by the checker of linearizability, or with the total that the reads show.
  notes:
    - "historyfile: the history has no final reads, so the"
    - "historyfile: the total of the bank is taken from"
- not-valid: >-
    The verdict is that of the worst test, a file that ends within a line is unknown, and the other notes only
    accompany a violation.
  notes:
    - "historyfile: %d more tests are not proven valid"
    - "historyfile: %d occurs as a number and as the"
    - "historyfile: noteQuotedNumbers adds slices.Insert(j.Notes, 0, note)"
    - "historyfile: the beginning of the history may be missing"
    - "historyfile: the file ends in the middle of a"
    - "historyfile: the lock is taken to be held until"
    - "historyfile: withInitialAdvice adds slices.Insert(j.Notes, 0, advice)"

# Searches, rules and saved tests
- allowed-by: >-
    --budget, --seeds or --variants limits the search, or a flag excludes the scripts. Without these, a search tries
    every applicable rule before it is valid, and three quarters of them must hold if the system elects leaders.
  notes:
    - "search: no other node served within %s of a"
    - "search: the budget was too short for %s: %s"
    - "tally: %s; --budget %.0fm should try them all"
    - "tally: but 0 of %s were tested; checker"
    - "tally: but only %d of %s were tested"
    - "tally: checker rules says why"
- allowed-by: >-
    The user has changed a key of the failed test, and so has asked for another test instead of its variants.
  notes:
    - "cli: note: no variants of the failed test follow"
- complete: >-
    Every run that was asked for is decided. The variants and the random tests are a further sample.
  notes:
    - "lab: Random tests can find bugs that the rules"
- complete: >-
    The search has chosen these values or tests itself, and others take their place. A value that the user has set, or
    that the system file promises, makes the search invalid or unknown instead.
  notes:
    - "drawn: which the description of the system does"
    - "search: %d or more Raft groups, which did not"
    - "search: a preload of %s, which the system did"
    - "search: noteAccident adds mask.Lines(words.Short(strings.Join(details, ; ), maxDetails))"
    - "search: or more, which did not start"
    - "search: values above %s, after a test with %s"
    - "search: which did not start"
    - "search: with which no test was decided"
    - "tally: left out"
    - "tally: some tests count as tests without faults, because"
- complete: >-
    A timeout under overload leaves its test undecided, and a search is unknown if too many of its tests are.
  notes:
    - "reports: the machine was overloaded during %s, which hides"
- complete: >-
    The note is about the course of the search, its measurements or its reports. Every test is judged in the same way.
  notes:
    - "cli: warning: the checksum of %s differs from that"
    - "cli: warning: this plan is from real processes or"
    - "compare: all nodes run in network namespaces, since one"
    - "compare: the systems ran in virtual time, so the"
    - "followup: the code of a failure was not found"
    - "jobs: the results are from %s; states and kinds"
    - "trial: so its history may differ, and a failure"
    - "trial: warning: this test is from Capsize %s and"
    - "trial: warning: this test is from an earlier version"
    - "search: a report was not written: %v"
    - "search: calibrate adds text"
    - "search: findPairs adds e.Error"
    - "search: no other node served within"
    - "search: real processes do not record which changed lines"
    - "search: the first test with a warning of the"
    - "search: the system was built from"
    - "followup: what the failed tests have in common was"
- not-valid: >-
    A worker, a build or a test has failed or is stuck, which the tally counts against the whole search.
  notes:
    - "cli: explore adds mask.Lines(err.Error())"
    - "cli: note: the harness will fail in %d of"
    - "jobs: Exploration adds r.lost"
    - "followup: a finding does not count as known: %s"
    - "followup: compare adds err"
    - "search: reportStuck adds rundir.Warning{…}"
    - "tally: the search or its results are incomplete"

# Nights and comparisons
- allowed-by: >-
    The `budget` of the matrix or --budget has ended. A test that no night could run is refused.
  notes:
    - "reports: not run: the budget was used up, or"
- allowed-by: >-
    The matrix has a `quarantine` for the test. Without one, or after it has expired, the night fails.
  notes:
    - "nightly: %s is not available, so none of its"
    - "reports: %s is quarantined and passed; before: %s"
    - "reports: The quarantine of %s expired on %s, and"
    - "reports: The quarantine of %s expired on %s: remove"
- complete: >-
    The note is about earlier nights, about coverage, or about the way in which the tests were run. Every test of this
    night is judged.
  notes:
    - "nightly: %s could not be tested in virtual time"
    - "nightly: The search %s has no page: %v"
    - "reports: No run of %s reached %s: %s"
    - "reports: This night cannot compare%s, because %s"
    - "reports: and %d more, in nightly.json"
- not-valid: >-
    A test has failed, is undecided or has not finished, which decides the status of the night or of the comparison.
  notes:
    - "nightly: Interrupted: the result covers only the tests that"
    - "nightly: Missing parts of the matrix"
    - "results: %d of %s failed, %d new"
    - "reports: %s has no verdict: %s"
    - "reports: %s is undecided; before: %s"
    - "reports: A search of %s has no verdict: %s"
    - "results: In these tests"
    - "results: No failure so far"
    - "results: No test passed"
    - "results: No test ran"
    - "reports: The harness failed twice in %s, for example"
    - "results: failed test"
    - "results: harness failure"
    - "reports: not finished: in progress, or the checker was"
    - "results: the harness failed for"
    - "results: the result for"
    - "results: undecided failure"

# Other commands
- complete: >-
    The command gives no verdict on a system: `conform` tests an adapter, and the other one writes a workflow.
  notes:
    - "cli: %d with a warning"
    - "cli: note: conform tests real processes, so it uses"
    - "cli: warning: this checker does not know its own"
- complete: >-
    The saved verdict is kept, and the verdict that is printed follows the rows above.
  notes:
    - "harness: this check did not finish, so the run"

# Code that only passes notes on
- passes-on: >-
    The texts have their own rows, in the packages that write them.
  notes:
    - "announce: Note adds note: + text"
    - "checkers: Skipped adds why"
    - "historyfile: conclude adds h.describe()"
    - "historyfile: note adds text"
    - "jepsen: report adds note.text"
    - "probe: NoteError adds ShortText(err)"
    - "rundir: Note adds text"
    - "search: LeaveOut adds what"
    - "search: addToResult adds advice"
    - "search: note adds text"
    - "search: warn adds rundir.Warning{…}"
    - "search: warn adds text"
    - "simulation: logRemarks adds warning: + warning"
    - "trial: Note adds fmt.Sprintf(format, args...)"
    - "simulator: note adds secrets.Hide(fmt.Sprintf(format, args...))"
    - "tally: Merge adds other.leftOut"
    - "verdict: UncheckedNote adds strings.Join(parts, ; )"
    - "verdict: notePairs adds e.Error"
    - "verdict: noteUncompared adds e.Error"
    - "verdict: which would need"
