// Command image builds the image of the nodes for ci/base-image.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"

	"github.com/capsize-raft/capsize/internal/clusters/docker"
)

func main() {
	force := flag.Bool("force", false, "build the image even if it is up to date")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := docker.BuildImage(ctx, *force, func(format string, args ...any) { fmt.Printf(format+"\n", args...) })
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(3)
	}
}
