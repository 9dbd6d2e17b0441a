//go:build go1.23

package compare

import (
	"bytes"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"syscall"
	"time"
)

// brief is the deadline of a call that must wait for ever.
const brief = 2 * time.Millisecond

type stream interface {
	net.Conn
	syscall.Conn
	CloseRead() error
	CloseWrite() error
}

var addresses = map[string]string{"tcp": "127.0.0.1:0", "udp": "127.0.0.1:0", "unix": "socket", "unixgram": "datagrams"}

// pair returns the two ends of a TCP or a Unix connection.
func pair(network string) (client, server stream) {
	listener := must(net.Listen(network, addresses[network]))
	defer listener.Close()
	client = must(net.Dial(network, listener.Addr().String())).(stream)
	return client, must(listener.Accept()).(stream)
}

func readSome(r io.Reader) (string, error) {
	buffer := make([]byte, 100)
	n, err := r.Read(buffer)
	return string(buffer[:n]), err
}

func sayRead(what string, r io.Reader) {
	text, err := readSome(r)
	say(what, text, err)
}

func pipes() {
	r, w, err := os.Pipe()
	check(err)
	check(r.SetDeadline(time.Now().Add(brief)))
	_, err = readSome(r)
	say("an empty pipe", os.IsTimeout(err), r.SetDeadline(time.Time{}), must(r.Stat()).Mode().Type())
	go func() {
		must(w.Write(make([]byte, 1<<20)))
		check(w.Close())
	}()
	say("more than fits", len(must(io.ReadAll(r))), r.Close())
	var ends [2]int
	check(syscall.Pipe(ends[:]))
	go syscall.Write(ends[1], []byte("blocking"))
	sayRead("a blocking pipe", os.NewFile(uintptr(ends[0]), ""))
	r, w, _ = os.Pipe()
	check(r.Close())
	_, err = w.WriteString("nobody reads")
	say("a broken pipe", err)
}

func streams() {
	for _, network := range []string{"tcp", "unix"} {
		client, server := pair(network)
		say(network, client.RemoteAddr().String() == server.LocalAddr().String(),
			client.LocalAddr().String() == server.RemoteAddr().String())
		must((&net.Buffers{[]byte("one"), []byte("two")}).WriteTo(client))
		must(client.Write([]byte("three")))
		check(client.CloseWrite())
		waitForData(server, len("onetwothree"))
		sayRead("joined", server)
		sayRead("the end", server)
		must(server.Write([]byte("answer")))
		sayRead("half closed", client)
		_, err := client.Write([]byte("more"))
		say("after CloseWrite", err)
		n, err := client.Read(nil)
		say("an empty read", n, err, client.CloseRead())
		sayRead("after CloseRead", client)
		client, _ = pair(network)
		time.AfterFunc(brief, func() { check(client.Close()) })
		sayRead("closed meanwhile", client)
	}
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	_, err := net.Listen("tcp", listener.Addr().String())
	say("a second listener", err)
	file := must(listener.(*net.TCPListener).File())
	check(listener.Close())
	listener = must(net.FileListener(file))
	check(file.Close())
	client := must(net.Dial("tcp", listener.Addr().String()))
	say("a copied listener", must(listener.Accept()).Close(), client.Close(), listener.Close())
	_, err = net.Dial("tcp", listener.Addr().String())
	say("nobody listens", err)
	_, err = net.Dial("unix", "missing")
	say("no file", err)
	local := must(net.Listen("unix", "stale")).(*net.UnixListener)
	local.SetUnlinkOnClose(false)
	check(local.Close())
	_, err = net.Dial("unix", "stale")
	_, again := net.Listen("unix", "stale")
	say("a stale file", err, again, must(os.Stat("stale")).Mode().Type())
}

// waitForData waits until a number of bytes have arrived, without reading them.
func waitForData(c stream, size int) {
	for n := 0; n < size; time.Sleep(time.Millisecond) {
		check(must(c.SyscallConn()).Control(func(fd uintptr) {
			n, _, _ = syscall.Recvfrom(int(fd), make([]byte, size), syscall.MSG_PEEK)
		}))
	}
}

// rawReads reads as gRPC does.
func rawReads() {
	client, server := pair("tcp")
	raw := must(server.SyscallConn())
	read := func() {
		buffer := make([]byte, 100)
		var n int
		var err error
		failed := raw.Read(func(fd uintptr) bool {
			n, err = syscall.Read(int(fd), buffer)
			return err != syscall.EAGAIN
		})
		say("a raw read", string(buffer[:max(n, 0)]), failed)
	}
	time.AfterFunc(brief, func() { must(client.Write([]byte("late"))) })
	read()
	check(server.SetReadDeadline(time.Now().Add(brief)))
	read()
	check(server.SetReadDeadline(time.Time{}))
	check(client.Close())
	read()
	check(raw.Control(func(fd uintptr) {
		say("keepalive", must(syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_KEEPALIVE)),
			must(syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_KEEPIDLE)))
	}))
}

func resets() {
	writeUntilError := func(c net.Conn) (err error) {
		for ; err == nil; time.Sleep(time.Millisecond) {
			_, err = c.Write([]byte("x"))
		}
		return err
	}
	for _, network := range []string{"tcp", "unix"} {
		client, server := pair(network)
		must(client.Write([]byte("unread")))
		waitForData(server, len("unread"))
		check(server.Close())
		sayRead("closed with unread data", client)
		sayRead("again", client)
		say("a write", writeUntilError(client))

		client, server = pair(network)
		check(server.Close())
		sayRead("closed", client)
		say("a write", writeUntilError(client))
		sayRead("again", client)
	}
	client, server := pair("tcp")
	check(server.(*net.TCPConn).SetLinger(0))
	check(server.Close())
	sayRead("without lingering", client)
}

func wholeWrites() {
	const size, each = 300_000, 12
	client, server := pair("tcp")
	for _, letter := range []byte("ab") {
		go func() {
			for range each {
				must(client.Write(bytes.Repeat([]byte{letter}, size)))
			}
		}()
	}
	whole := 0
	message := make([]byte, size)
	for range 2 * each {
		time.Sleep(brief)
		must(io.ReadFull(server, message))
		if bytes.Count(message, message[:1]) == size {
			whole++
		}
	}
	say("whole messages", whole)
}

func datagrams() {
	for _, network := range []string{"udp", "unixgram"} {
		server := must(net.ListenPacket(network, addresses[network]))
		client := must(net.Dial(network, server.LocalAddr().String()))
		for _, message := range []string{"one", "", "more than fits"} {
			must(client.Write([]byte(message)))
			buffer := make([]byte, 5)
			n, from, err := server.ReadFrom(buffer)
			say(network, string(buffer[:n]), err)
			if network == "udp" {
				must(server.WriteTo([]byte("answer"), from))
				sayRead("from "+from.(*net.UDPAddr).IP.String(), client)
			}
		}
		_, err := client.Write(make([]byte, 16<<20))
		say("too large", err, server.Close())
		_, err = client.Write([]byte("nobody"))
		say("nobody listens", err)
		if network == "udp" {
			sayRead("unreachable", client)
		}
	}
}

// side is one end of a connection, with what it may expect.
type side struct {
	stream
	unread int
	shut   bool
}

// randomStreamCalls makes random calls whose results do not depend on when data arrives.
func randomStreamCalls(seed uint64) {
	random := rand.New(rand.NewPCG(seed, 2))
	client, server := pair([]string{"tcp", "tcp", "unix"}[seed%3])
	sides := [2]*side{{stream: client}, {stream: server}}
	for range 60 {
		i := random.IntN(2)
		own, other := sides[i], sides[1-i]
		data := bytes.Repeat([]byte{byte(random.IntN(256))}, 1+random.IntN(5000))
		switch kind := random.IntN(40); {
		case kind == 0 && !own.shut:
			own.shut = true
			say("shutdown", i, own.CloseWrite())
		case kind < 18 && other.unread < 16<<10:
			n, err := own.Write(data)
			other.unread += n
			say("write", i, n, err)
		case own.unread > 0:
			n, err := io.ReadFull(own, data[:min(len(data), own.unread)])
			own.unread -= n
			say("read", i, n, err, crc32.ChecksumIEEE(data))
		case other.shut:
			sayRead("the end", own)
		default:
			check(own.SetReadDeadline(time.Now().Add(brief / 2)))
			sayRead("nothing", own)
			check(own.SetReadDeadline(time.Time{}))
		}
	}
	say("close", client.Close(), server.Close(), client.Close())
}
