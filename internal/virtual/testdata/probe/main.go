// Command probe is a store of a single node. It exits if its process is not what a real one would be, or as -then says.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"probe/internal/assets"
	"runtime"
	"sync"
	"syscall"
	"time"

	"probe/compare"
	. "probe/counter"
)

var (
	port    = flag.String("port", "", "")
	then    = flag.String("then", "", "")
	outside = flag.String("outside", "", "")
	mu      sync.Mutex
)

func want(got, wanted any) {
	if fmt.Sprint(got) != fmt.Sprint(wanted) {
		_, _, line, _ := runtime.Caller(1)
		log.Fatalf("line %d: got %v, want %v", line, got, wanted)
	}
}

func main() {
	flag.Parse()
	dir, _ := os.Getwd()
	want(os.MkdirAll("data", 0o755), nil)
	want(os.Chdir("data"), nil)
	if *then == "compare" {
		compare.Run(filepath.Dir(*outside))
	}
	if *port == "" { // it runs on the real kernel
		return
	}
	if *then == "survived at the start" {
		_, _ = syscall.InotifyInit1(0)
		want(os.Mkdir("started", 0o755), nil)
	}
	if *then == "panic at a restart" && os.Mkdir("started", 0o755) != nil {
		panic("on purpose")
	}
	if *then == "exit at the first start" && os.Mkdir("started", 0o755) == nil {
		log.Fatal("too early")
	}
	if *then == "backlog" {
		backlog()
	}
	if *then == "race" {
		go race()
	}
	host, _ := os.Hostname()
	Starts++
	Table[0]++
	want(fmt.Sprint(Starts, Order, Table, Copy, assets.Text), "1 [ab c d] [2 2 3] [0 0 0]embedded")
	want(os.Getenv("NAME")+os.Getenv("CHANGED"), host)
	want(os.Setenv("CHANGED", "yes"), nil)
	want(filepath.Dir(os.Args[0]), dir)
	var closures []func() int
	for i := 0; i < 2; i++ {
		closures = append(closures, func() int { return i })
	}
	want(closures[0](), 2) // as in Go 1.20
	if owner, err := os.ReadFile(*outside); err == nil {
		want(string(owner), host)
	}
	want(os.WriteFile(*outside, []byte(host), 0o644), nil)
	lock, err := os.Create("lock")
	want(err, nil)
	want(syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), nil)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	go stopAtSignal(signals)

	unused, err := net.Listen("tcp", "localhost:0") // a client could connect to the port of the store meanwhile
	want(err, nil)
	want(unused.(*net.TCPListener).SetDeadline(time.Now().Add(time.Millisecond)), nil)
	_, err = unused.Accept()
	want(os.IsTimeout(err), true)
	listener, err := net.Listen("tcp", "localhost:"+*port)
	want(err, nil)
	time.AfterFunc(time.Second, misbehave)
	http.HandleFunc("/", serve)
	fmt.Println("started", host, time.Now().Year())
	log.Fatal(http.Serve(listener, nil))
}

func stopAtSignal(signals <-chan os.Signal) {
	fmt.Println("got the signal", <-signals)
	if *then != "deaf" {
		time.Sleep(100 * time.Millisecond)
		os.Exit(0)
	}
}

func misbehave() {
	// All tests of a simulator share this variable of the standard library.
	isReused := net.DefaultResolver.StrictErrors
	net.DefaultResolver.StrictErrors = true
	switch *then {
	case "exit":
		os.Exit(7)
	case "panic":
		panic("on purpose")
	case "signal": // although stopAtSignal waits for it
		_, _ = compare.SetAction(syscall.SIGTERM, 0)
		want(syscall.Kill(os.Getpid(), syscall.SIGTERM), nil)
	case "address": // Go places its heap at random
		log.Fatalf("stopped at %#p", new(int))
	case "reused":
		log.Fatal("the simulator is reused: ", isReused)
	case "fatal":
		mu.Unlock()
	case "fault":
		empty, err := os.Create("empty")
		want(err, nil)
		mapped, err := syscall.Mmap(int(empty.Fd()), 0, 1<<20, syscall.PROT_READ, syscall.MAP_SHARED)
		want(err, nil)
		log.Print(mapped[len(mapped)-1])
	case "child":
		want(exec.Command("/bin/true").Run(), nil)
	case "deadlock":
		mu.Lock()
		mu.Lock()
	case "refused":
		if _, err := syscall.InotifyInit1(0); err != nil {
			panic("no watches")
		}
	case "survived":
		_, _ = syscall.InotifyInit1(0)
		time.Sleep(2 * time.Second)
		os.Exit(7)
	case "quoted":
		_, err := syscall.InotifyInit1(0)
		time.Sleep(2 * time.Second)
		log.Fatal(err)
	case "limits":
		_, _ = syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_RAW, 0)
		_, _ = os.ReadFile("/proc/diskstats")
	case "clock":
		fmt.Println("the hour is", time.Now().UTC().Hour())
	}
}

func serve(w http.ResponseWriter, r *http.Request) {
	mu.Lock()
	defer mu.Unlock()
	name := filepath.Base(r.URL.Path)
	if r.Method == http.MethodGet {
		value, _ := os.ReadFile(name)
		_, _ = w.Write(value)
		return
	}
	file, err := os.Create("next")
	if err != nil {
		log.Fatal(err)
	}
	_, _ = io.Copy(file, r.Body)
	if err := errors.Join(file.Sync(), os.Rename("next", name), file.Sync(), file.Close()); err != nil {
		log.Fatal(err)
	}
}
