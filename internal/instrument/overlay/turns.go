package overlay

// turnEdits make a synctest bubble repeatable if it runs with GOMAXPROCS=1. Its goroutines then take turns, as
// _std/runtime/capsize_turns.go describes.
var turnEdits = []edit{
	// These edits let the seed determine the order of goroutines.
	before("runtime/synctest.go", "\t// This is newproc,", "capsizeBeginTurns(gp); defer capsizeEndTurns(gp)"),
	first("runtime/proc.go", "runqput(pp *p, gp *g, next bool)", "if capsizeAwaitsTurn(gp) { return }"),
	before("runtime/proc.go", "\tif bubble != nil {\n\t\tbubble.decActive()\n\t}\n\n\tschedule()", "capsizeParked(gp);"),
	first("runtime/proc.go", "goexit0(gp *g)", "capsizePassTurn(gp)"),
	first("runtime/proc.go", "gosched_m(gp *g)", "capsizeYield(gp)"),
	after("runtime/coro.go", "setGNoWB(&mp.curg, gnext)", "; capsizeSwitch(gp, gnext)"),
	// A goroutine keeps its turn while it waits for the runtime. The lock of a file is held by another goroutine,
	// however, so waiting for it must pass the turn on, as with a mutex.
	first("runtime/sema.go", "poll_runtime_Semacquire(addr *uint32)",
		"semacquire1(addr, false, semaBlockProfile, 0, waitReasonSyncMutexLock); return"),
	{file: "runtime/select.go", old: "cheaprandn(", new: "capsizeChoose("},
	// A select would otherwise add its timers to the heap in the order of their addresses, which differs between runs.
	before("runtime/select.go", "\t\tif c.timer != nil {\n\t\t\tblockTimerChan(c)",
		"}; for _, casei := range pollorder { c = scases[casei].c;"),
	{file: "runtime/time.go", old: "t.rand = cheaprand()", new: "t.rand = capsizeChoose(1<<32 - 1)"},

	// These edits remove the influence of real time, the machine, the garbage collector and earlier bubbles.
	first("runtime/debug.go", "NumCPU() int", "if capsizeTakesTurns(getg()) { return capsizeProcessors }"),
	first("runtime/sema.go", "internal_sync_nanotime() int64",
		"if gp := getg(); capsizeTakesTurns(gp) { return gp.bubble.now }"),
	first("runtime/mgc.go", "GC()", "if capsizeTakesTurns(getg()) { return }"),
	after("runtime/mgc.go", "if poolcleanup != nil", " && capsizeTurns.bubble == nil"),
	first("sync/once.go", "(o *Once) doSlow(f func())", "defer runtime.CapsizeForgetSteps(runtime.CapsizeResetSteps())"),
	after("sync/once.go", "\nimport (", `"runtime"`),

	// These edits make random numbers repeatable.
	after("runtime/rand.go", "\nfunc rand() uint64 {", " return capsizeTurns.salt }; func capsizeTrueRand() uint64 {"),
	first("runtime/rand.go", "legacy_fastrand() uint32", "return uint32(capsizeRand())"),
	first("runtime/rand.go", "legacy_fastrandn(n uint32) uint32", "return uint32(capsizeRand() >> 32 * uint64(n) >> 32)"),
	first("runtime/rand.go", "legacy_fastrand64() uint64", "return capsizeRand()"),
	// The hash function gets constant keys, so that a map has the same order in every process.
	{file: "internal/runtime/maps/runtime_alg.go", old: "bootstrapRand()", times: 2,
		new: "uint64(i+1) * 0x9e3779b97f4a7c15"},
	streamIn("hash/maphash/maphash.go"),
	streamIn("math/rand/rand.go"), streamIn("math/rand/v2/rand.go"), streamIn("net/dnsclient.go"),
	{file: "os/tempfile.go", old: "runtime_rand runtime.rand\n", new: "runtime_rand runtime.capsizeNameRand\n"},
	first("crypto/internal/sysrand/rand.go", "Read(b []byte)", "if runtime.CapsizeRandom(b) { return }"),
	after("crypto/internal/sysrand/rand.go", "\nimport (", `"runtime"`),

	// These edits keep the addresses in the keys of a map from affecting its order (see _std/runtime/capsize_maps.go).
	hashIn("map.go"), hashIn("table.go"), hashIn("runtime.go"),
	rehash("key", 2), rehash("uint64((uintptr)(key))", 1),
	{file: "internal/sync/hashtriemap.go", old: "ht.keyHash = mapType.Hasher",
		new: "ht.keyHash = func(key unsafe.Pointer, seed uintptr) uintptr { return maps.CapsizeHash(mapType, key, seed) }"},
	after("internal/sync/hashtriemap.go", "\nimport (", `"internal/runtime/maps"`),
}

// hashIn replaces the hash function in a file of Go's maps.
func hashIn(file string) edit {
	return edit{file: "internal/runtime/maps/" + file, old: "typ.Hasher(", new: "CapsizeHash(typ, ", times: anyNumber}
}

// rehash replaces the hash where Go's maps compute it inline for a 64-bit key, which [hashIn] does not cover.
func rehash(key string, times int) edit {
	e := after("internal/runtime/maps/runtime_fast64.go", "hash = memHash64Fallback("+key+", m.seed)\n\t}",
		"; hash = capsizeRehash(typ, "+key+", m.seed, hash)")
	e.times = times
	return e
}

// streamIn makes a file take its random numbers from the seeded generator.
func streamIn(file string) edit {
	return edit{file: file, old: "runtime_rand runtime.rand\n", new: "runtime_rand runtime.capsizeRand\n"}
}
