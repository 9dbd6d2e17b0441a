package local_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/clusters/local"
)

// The same code works on every kind of cluster.
func Example() {
	dir, err := os.MkdirTemp("", "capsize-example-")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = os.RemoveAll(dir) }()
	cluster, err := local.New(local.Options{
		Run: "example", Dir: filepath.Join(dir, "hosts"), Nodes: 3, Ports: []clusters.Port{{Name: "client"}},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	for _, node := range cluster.Nodes() {
		program, err := cluster.Host(node).Attach(ctx, []string{"sh", "-c", "read name; echo hello, $name"})
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Fprintln(program, node)
		line, _ := bufio.NewReader(program).ReadString('\n')
		fmt.Print(line)
		if err := program.Close(); err != nil {
			fmt.Println(err)
		}
	}
	if err := cluster.Close(ctx); err != nil {
		fmt.Println(err)
	}
	// Output:
	// hello, n1
	// hello, n2
	// hello, n3
}
