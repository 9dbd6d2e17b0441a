// Command ctl sends its argument to the server in its directory.
package main

import (
	"fmt"
	"lines/wire"
	"log"
	"os"
)

func main() {
	answer, count, err := wire.Ask("unix", os.Getenv("ADMIN_SOCKET"), os.Args[1])
	if err != nil || count != 1 {
		log.Fatalf("request %d: %v", count, err)
	}
	fmt.Println(answer)
}
