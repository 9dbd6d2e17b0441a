# Bugs, and the rules that must find each of them as a black box. A bug with edits is one of the tutorial's Raft, in
# which each first text is replaced by the second. Any other is the patch of the reference node in ci/mutants.
mutants:
- name: vote-is-never-cleared
  rules: [leader-is-replaced]
  edits: [["self.log.enter(term)", "self.log.enter(term, self.name if self.applied else None)"]]
- name: two-votes-win
  rules: [minority-elects-nobody]
  edits: [["len(self.support) >= self.quorum", "len(self.support) >= 2"]]
- name: votes-twice
  rules: [one-vote-per-term]
  edits: [['self.log.vote in (None, message["from"]) and ', 'self.role != "leader" and ']]
- name: old-answer-counts
  rules: [late-vote]
  edits: [['if self.log.term == message["term"]:', 'if len(answer) > 1:'], ["PATIENCE = 0.5", "PATIENCE = 20"]]
- name: votes-are-kept
  rules: [votes-do-not-add-up]
  edits: [['"candidate", None, {self.name}', '"candidate", None, self.support if self.role == "candidate" else {self.name}']]
- name: vote-by-term-only
  rules: [vote-for-complete-log]
  edits: [['message["last"] >= newest', 'message["last"][0] >= newest[0]']]
- name: vote-by-length
  rules: [vote-for-newer-log]
  edits: [['message["last"] >= newest', 'message["last"][1] >= newest[1]']]
- name: old-append-accepted
  rules: [old-leader-is-rejected]
  edits:
    - ['if message["term"] == self.log.term:', 'if message["term"] == self.log.term or "entries" in message:']
    - ["elif len(self.support) < self.quorum:", "elif False:"]
- name: next-index-stays
  rules: [follower-catches-up]
  edits: [['min(index - 1, self.log.last())', 'index']]
- name: only-a-request-sends-entries
  rules: [follower-catches-up]
  edits:
    - ["import random", "import random, time"]
    - ["self.news.set()", "self.news.set(); self.busy = time.monotonic() + 5 * TICK"]
    - ["index + BATCH]", "index + BATCH * (time.monotonic() < self.busy)]"]
- name: higher-term-is-never-reported
  rules: [follower-catches-up]
  edits:
    - ["import random", "import random, time"]
    - ["        self.news = ", "        self.led = 0\n        self.news = "]
    - ['self.follow(message["leader"])', 'self.follow(message["leader"]); self.led = time.monotonic()']
    - - '            self.observe(message["term"])'
      - |2-
                    has_leader = self.role == "leader" or time.monotonic() - self.led < 5 * TICK
                    if message["term"] < self.log.term if "entries" in message else has_leader:
                        return
                    self.observe(message["term"])
- name: previous-term-unchecked
  rules: [log-is-repaired]
  edits: [[" or self.log.entries[index][0] != term", ""]]
- name: request-outlives-leader
  rules: [overwritten-request]
  edits: [["self.waiting.values()", "[]"], ["self.waiting = {}\n", "\n"], ["if command else None", "if command else (504, {})"]]
- name: conflicts-kept
  rules: [late-append]
  edits: [[" or self.log.entries[i][0] != entry[0]", ""]]
- name: append-always-truncates
  rules: [overtaken-append]
  edits:
    - ["        for i, entry in enumerate(entries, index + 1):\n", "        self.log.put(index + 1, [])\n        for i, entry in enumerate(entries, index + 1):\n"]
    - ["*map(node.send, peers, peers.values())", "*map(node.send, 3 * [*peers], 3 * [*peers.values()])"]
- name: reset-ends-replication
  rules: [lost-append]
  edits: [["except (OSError, ValueError):\n", "except ConnectionResetError:\n                return\n            except (OSError, ValueError):\n"]]
- name: commits-alone
  rules: [commit-needs-majority]
  edits: [["[-self.quorum]", "[-1]"]]
- name: half-is-a-quorum
  rules: [half-commits-nothing]
  edits: [["(len(peers) + 1) // 2 + 1", "(len(peers) + 2) // 2"]]
- name: commits-before-check
  rules: [commit-only-matching]
  edits: [["(index, term), entries =", 'self.apply(min(message["commit"], self.log.last())); (index, term), entries =']]
- name: figure-8
  rules: [old-entries-not-counted]
  edits:
    - ["if self.log.entries[index][0] == self.log.term:", "if True:"]
    - ["BATCH = 200", "BATCH = 4"]
- name: match-outlives-term
  rules: [progress-is-reset]
  edits: [["self.match = dict.fromkeys(self.peers, 0)", 'self.match = getattr(self, "match", dict.fromkeys(self.peers, 0))']]
- name: leader-reads-locally
  rules: [deposed-leader-read, paused-leader-read, new-leader-read, restarted-node-read]
  edits:
    - ["return await self.propose(", 'return execute(self.keys, 0, [method, path, "", ""]) if method == "GET" else await self.propose(']
    - ["elif len(self.support) < self.quorum:", "elif False:"]
- name: follower-reads-locally
  rules: [follower-read]
  edits: [["return 307 if", "if method == 'GET' and not self.leader: return execute(self.keys, 0, [method, path, '', ''])\n            return 307 if"]]
- name: lease-by-wall-clock
  rules: [lease-ignores-wall-clock]
  edits:
    - ["import random", "import random, time"]
    - ['self.match[peer] = answer["last"]', 'self.match[peer] = answer["last"]; self.lease = time.time() + 0.2']
    - ["return await self.propose(", 'return execute(self.keys, 0, [method, path, "", ""]) if method == "GET" and self.applied == self.log.last() and time.time() < self.lease else await self.propose(']
    - ["elif len(self.support) < self.quorum:", "elif False:"]
- name: lease-forgotten-at-restart
  rules: [lease-survives-restart]
  edits:
    - ["import random", "import random, time"]
    - ["ELECTION = 10, 20", "ELECTION = 40, 60"]
    - ["        self.news = ", "        self.lease = self.heard = 0\n        self.news = "]
    - ['self.follow(message["leader"])', 'self.follow(message["leader"]); self.heard = time.monotonic()']
    - ['message = {"from": self.name, "term": self.log.term}', 'message, sent = {"from": self.name, "term": self.log.term}, time.monotonic()']
    - ["self.on_answer(peer, answer)", 'self.on_answer(peer, answer); self.lease = sent + 1.4 if answer.get("fits") else self.lease']
    - ["return await self.propose(", 'return execute(self.keys, 0, [method, path, "", ""]) if method == "GET" and self.applied == self.log.last() and time.monotonic() < self.lease else await self.propose(']
    - - '            self.observe(message["term"])'
      - |2-
                    if "entries" not in message and (self.role == "leader" or time.monotonic() - self.heard < 1.5):
                        return
                    self.observe(message["term"])
- name: lease-from-answer
  rules: [lease-counts-from-request]
  edits:
    - ["import random", "import random, time"]
    - ["PATIENCE = 0.5", "PATIENCE = 20"]
    - ['self.match[peer] = answer["last"]', 'self.match[peer] = answer["last"]; self.lease = time.monotonic() + 0.3']
    - ["return await self.propose(", 'return execute(self.keys, 0, [method, path, "", ""]) if method == "GET" and self.applied == self.log.last() and time.monotonic() < self.lease else await self.propose(']
- name: last-entry-not-restored
  rules: [log-survives-restart]
  edits: [["self.file.truncate(whole)", "self.file.truncate(whole); del self.entries[max(1, self.last()):]"]]
- name: no-fsync
  rules: [log-survives-power-loss, vote-survives-power-loss]
  edits: [["os.fsync(self.file.fileno())", "pass"]]
- name: fsync-in-background
  rules: [follower-syncs-first, leader-syncs-first]
  edits: [["os.fsync(self.file.fileno())", "asyncio.get_running_loop().run_in_executor(None, os.fsync, self.file.fileno())"]]
- name: repeated-append-skips-sync
  rules: [follower-syncs-first]
  edits:
    - - "self.on_vote(message)\n"
      - |
        self.on_vote(message)
                    if answer.get("fits") and self.log.unsaved:
                        self.log.file.writelines(json.dumps(line).encode() + b"\n" for line in self.log.unsaved)
                        self.log.file.flush()
                        self.log.unsaved = []
                        await asyncio.to_thread(os.fsync, self.log.file.fileno())
    - ["PATIENCE = 0.5", "PATIENCE = 0.25"]
- name: vote-forgotten
  rules: [vote-survives-restart]
  edits: [["self.file.truncate(whole)", "self.file.truncate(whole); self.vote = None"]]
- name: term-of-last-entry
  rules: [term-survives-restart]
  edits: [["self.file.truncate(whole)", "self.file.truncate(whole); self.term = self.entries[-1][0]"]]
- name: term-rewritten-in-place
  rules: [crash-in-term-write, crash-in-vote-write]
  edits:
    - - "self.file.truncate(whole)"
      - >-
        self.file.truncate(whole); self.state = directory + "/state"; open(self.state, "a").close();
        self.term, self.vote = json.loads(open(self.state).read() or "[0, null]")
    - - "self.term, self.vote = term, vote"
      - >-
        self.term, self.vote = term, vote; state = open(self.state, "w");
        json.dump([term, vote], state); state.flush(); os.fsync(state.fileno())
- name: replay-only-appends
  rules: [repair-survives-restart]
  edits: [["self.entries[index:] = entries\n            whole", "self.entries += entries\n            whole"]]
- name: denies-when-stopped
  rules: [open-request-not-denied]
  edits:
    - ["import random", "import random, signal"]
    - - "    await listen(options.peer, node.serve_peer)\n"
      - |2
            def stop():
                for request in node.waiting.values():
                    request.set_result((503, {}))
                node.waiting = {}
                asyncio.get_running_loop().call_later(0.05, os._exit, 0)
            asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop)
            await listen(options.peer, node.serve_peer)
- name: slow-write-appended-again
  rules: [request-applied-once]
  edits:
    - - "        return await answer\n"
      - |2
                await asyncio.wait([answer], timeout=0.2)
                return await (answer if answer.done() or self.role != "leader" else self.propose(command))
- name: forwards-again-after-three-seconds
  rules: [request-applied-once]
  edits:
    - - 'self.follow(message["leader"])'
      - 'self.follow(message["leader"]); self.leader_name = message["from"]'
    - - "message = json.loads(line)\n"
      - |
        message = json.loads(line)
                    if "forward" in message:
                        answer = await self.propose(message["forward"]) if self.role == "leader" else (503, {})
                        writer.write(json.dumps(answer).encode() + b"\n")
                        continue
    - - "            return 307 if self.leader else 503, {\"error\": \"not the leader\"}\n"
      - |2
                    for _ in range(25):
                        with contextlib.suppress(OSError, ValueError):
                            if self.leader and self.role != "leader":
                                async with asyncio.timeout(3):
                                    reader, writer = await asyncio.open_connection(*self.peers[self.leader_name].split(":"))
                                    writer.write(json.dumps({"forward": [method, path, body, expected]}).encode() + b"\n")
                                    status, content = json.loads(await reader.readline())
                                    writer.close()
                                    return status, content
                        await asyncio.sleep(2 * TICK)
                    return 504, {}
- name: forwards-again-after-lost-leadership
  rules: [request-applied-once]
  edits:
    - - 'self.follow(message["leader"])'
      - 'self.follow(message["leader"]); self.leader_name = message["from"]'
    - - "message = json.loads(line)\n"
      - |
        message = json.loads(line)
                    if "forward" in message:
                        answer = await self.propose(message["forward"]) if self.role == "leader" else (503, {})
                        writer.write(json.dumps(answer).encode() + b"\n")
                        continue
    - - "            return 307 if self.leader else 503, {\"error\": \"not the leader\"}\n"
      - |2
                    for _ in range(25):
                        if self.role == "leader":
                            return await self.propose([method, path, body, expected])
                        if self.leader:
                            reader, writer = await asyncio.open_connection(*self.peers[self.leader_name].split(":"))
                            with contextlib.closing(writer):
                                writer.write(json.dumps({"forward": [method, path, body, expected]}).encode() + b"\n")
                                status, content = json.loads(await reader.readline())
                            if status not in (503, 504):
                                return status, content
                        await asyncio.sleep(2 * TICK)
                    return 504, {}
- name: slow-append-repeated-with-first-result
  rules: [request-applied-once]
  hides-revisions: true
  edits:
    - - "        return await answer\n"
      - |2
                await asyncio.wait([answer], timeout=5 * TICK)
                if not answer.done():
                    self.log.put(self.log.last() + 1, [[self.log.term, command]])
                    self.flush()
                return await answer
- name: torn-line-kept
  rules: [torn-write]
  edits: [["self.file.truncate(whole)", "pass"]]
- {name: field/replaced-entry-reported-as-failure, rules: [replaced-write-not-denied]}
- {name: field/pre-candidate-forgets-vote, rules: [vote-survives-timeout]}
- {name: field/replaced-snapshot-stops-leader, rules: [snapshot-under-load]}
- {name: field/dropped-change-reported-as-done, rules: [one-change-at-a-time]}
- {name: rules/snapshot-has-first-page, rules: [snapshot-is-complete]}
- {name: snapshot-skipped-on-conflict, rules: [snapshot-replaces-log]}
- {name: rules/snapshot-strands-waiting-writes, rules: [snapshot-replaces-log]}
- {name: failed-snapshot-blocks-next, rules: [snapshot-is-sent-again]}
- {name: stopping-node-denies-writes, rules: [failed-sync]}
- {name: further/pre-vote-of-lower-term-unanswered, rules: [candidate-learns-term]}
- {name: snapshot-file-not-synced, rules: [snapshot-is-durable]}
- {name: rules/unreferenced-snapshot-blocks-start, rules: [crash-during-snapshot]}
- {name: rules/installed-snapshot-keeps-members, rules: [snapshot-has-members]}
- {name: rules/new-learner-ignores-snapshot, rules: [snapshot-has-members]}
- {name: production/demoted-voter-ignores-snapshot, rules: [snapshot-has-members]}
- {name: rules/new-member-skips-old-entries, rules: [new-member-catches-up]}
- {name: rules/restart-forgets-removal, rules: [members-survive-restart]}
- {name: rules/removed-node-reads-locally, rules: [removed-leader-retires]}
- {name: rules/learner-completes-quorum, rules: [learner-does-not-count]}
- {name: rules/transferee-wins-without-log, rules: [transfer-loses-nothing]}
- {name: read-by-loose-lease, rules: [transfer-ends-lease]}
- {name: rules/lease-resumes-after-transfer, rules: [transfer-ends-lease]}
- {name: unseen/transfer-never-given-up, rules: [failed-transfer-ends]}
- {name: rules/changes-overlap, rules: [one-change-at-a-time, new-leader-commits-first]}
- {name: further/write-without-session-repeated, rules: [request-applied-once]}
- {name: retry-applies-twice, rules: [repeat-at-new-leader, repeat-after-restart], sessions: true}
- {name: snapshot-without-sessions, rules: [repeat-after-snapshot], sessions: true}
