package overlay

// processEdits connect the runtime, sync and time to the files that _std adds to them. Package hooks describes the
// result.
var processEdits = []edit{
	// These edits assign each goroutine and each timer to a process.
	after("runtime/runtime2.go", "\tvalgrindStackID uintptr", "; capsize capsizeG"),
	after("runtime/proc.go", "newg.bubble = callergp.bubble", "; capsizeInherit(newg, callergp)"),
	after("runtime/proc.go", "\tgp.bubble = nil", "; gp.capsize = capsizeG{}"),
	after("runtime/time.go", "\tisSending atomic.Int32", "; capsize capsizeTimer"),
	after("runtime/time.go", "bubble.changegstatus(gp, _Gdead, _Grunning)", "; gp.capsize.process = t.capsize.process"),
	after("runtime/time.go", "bubble.changegstatus(gp, _Grunning, _Gdead)", "; gp.capsize.process = nil"),
	after("runtime/traceback.go", `print(", synctest bubble ", bubble.id)`, "; capsizeLabel(gp)"),
	before("runtime/panic.go", "\tpreprintpanics(&p)", "capsizePanic(e);"),
	after("runtime/panic.go", "func sync_fatal(s string) {", "capsizeFatal(s)"),
	after("runtime/panic.go", "func internal_sync_fatal(s string) {", "capsizeFatal(s)"),
	after("runtime/panic.go", "func maps_fatal(s string) {", "capsizeFatal(s)"),
	{
		file: "runtime/signal_unix.go", old: `print("unexpected fault`, times: 2,
		new: `capsizeFatal("fault\n[signal " + signame(gp.sig) + "]"); print("unexpected fault`,
	},
	after("runtime/debug.go", "func GOMAXPROCS(n int) int {", "if getg().capsize.process != nil { n = 0 };"),
	// A process with a simulated operating system gets no finalizers. They would run outside the bubble, where they can
	// reach neither its channels nor that operating system.
	after("runtime/mfinal.go", "func SetFinalizer(obj any, finalizer any) {",
		"if finalizer != nil && CapsizeValue() != nil { return };"),
	after("runtime/mcleanup.go", "(ptr *T, cleanup func(S), arg S) Cleanup {",
		"if CapsizeValue() != nil { return Cleanup{} };"),

	// These edits give each process its own clock.
	after("runtime/time.go", "func time_runtimeNow() (sec int64, nsec int32, mono int64) {",
		"if p := getg().capsize.current(); p != nil && getg().bubble != nil { return p.now() };"),
	before("runtime/time.go", "if when <= 0 {\n\t\tthrow(\"timer when", "when, period = t.capsizeSet(when, period);"),
	before("runtime/time.go", "t.unlockAndRun(now, bubble)\n\tassertLockHeld", "if t.capsizePostpone() { goto Redo };"),

	// These edits let each process order only its own UUIDs. Otherwise those of a node with a slow clock would still
	// follow those of the other nodes, and of the previous test.
	after("uuid/uuid.go", "\nimport (", `"runtime"`),
	after("uuid/uuid.go", "v7mu.Lock()",
		"; last := runtime.CapsizeLastUUID(); v7lastSecs, v7lastTimestamp := last.Seconds, last.Timestamp"),
	before("uuid/uuid.go", "v7mu.Unlock()", "last.Seconds, last.Timestamp = v7lastSecs, v7lastTimestamp;"),
	// Package json draws the wording of its errors once, so the first test would choose it for all later ones.
	{file: "encoding/json/v2/errors.go", old: "WriteString(errorModalVerb())", new: `WriteString("cannot")`},

	// These edits add steps, which are the points at which a goroutine notices that its process was paused or killed.
	{file: "runtime/chan.go", old: "func chansend(", new: "func capsizeChansend("},
	{file: "runtime/chan.go", old: "func chanrecv(", new: "func capsizeChanrecv("},
	before("runtime/select.go", "return casi, recvOK", "CapsizeStep();"),
	before("runtime/select.go", `throw("selectgo: bad wakeup")`, "selunlock(scases, lockorder); CapsizeStep();"),
	after("runtime/select.go", "waitReasonSelectNoCases, traceBlockForever, 1)", "; CapsizeStep()"),
	before("runtime/chan.go", "if closed {\n\t\tif c.closed == 0", "CapsizeStep();"),
	after("runtime/time.go", "func timeSleep(ns int64) {\n\tif ns <= 0 {", "CapsizeStep()"),
	after("runtime/time.go", "gopark(nil, nil, waitReasonSleep, traceBlockSleep, 1)", "; CapsizeStep()"),
	after("runtime/sema.go", "semacquire1(addr, false, semaBlockProfile, 0, reason)", "; CapsizeStep()"),
	after("runtime/proc.go", "func Gosched() {", "CapsizeStep()"),
	{file: "time/sleep.go", old: "go arg.(func())()", new: "go capsizeCall(arg.(func()))"},

	// These edits use preemption to detect busy loops that never reach a step, which would stop virtual time.
	after("runtime/proc.go", "func gopreempt_m(gp *g) {", "capsizePreempted(gp)"),
	{file: "runtime/proc.go", old: "usleep(delay)", new: "usleep(capsizeSoon(delay, 20))"},
	{file: "runtime/proc.go", old: "+forcePreemptNS <=", new: "+capsizeSoon[int64](forcePreemptNS, 50e3) <="},

	// These edits let virtual time pass while a goroutine waits for a lock. They also let the runtime track who holds
	// each lock, so that a kill can release it.
	after("runtime/runtime2.go", "var isIdleInSynctest = [len(waitReasonStrings)]bool{",
		"waitReasonSyncMutexLock: true, waitReasonSyncRWMutexLock: true, waitReasonSyncRWMutexRLock: true, "+
			"waitReasonSyncWaitGroupWait: true,"),
	{file: "sync/mutex.go", old: "Mutex) Lock(", new: "Mutex) lock("},
	{file: "sync/mutex.go", old: "Mutex) TryLock(", new: "Mutex) tryLock("},
	{file: "sync/mutex.go", old: "Mutex) Unlock(", new: "Mutex) unlock("},
	{file: "sync/rwmutex.go", old: "*RWMutex) Lock(", new: "*RWMutex) lock("},
	{file: "sync/rwmutex.go", old: "*RWMutex) TryLock(", new: "*RWMutex) tryLock("},
	{file: "sync/rwmutex.go", old: "*RWMutex) Unlock(", new: "*RWMutex) unlock("},
	{file: "sync/rwmutex.go", old: "*RWMutex) RLock(", new: "*RWMutex) rLock("},
	{file: "sync/rwmutex.go", old: "*RWMutex) TryRLock(", new: "*RWMutex) tryRLock("},
	{file: "sync/rwmutex.go", old: "*RWMutex) RUnlock(", new: "*RWMutex) rUnlock("},
	{file: "sync/rwmutex.go", old: "rw.w.Lock()", new: "rw.w.lock()"},
	{file: "sync/rwmutex.go", old: "rw.w.TryLock()", new: "rw.w.tryLock()"},
	{file: "sync/rwmutex.go", old: "rw.w.Unlock()", new: "rw.w.unlock()", times: 2},
}
