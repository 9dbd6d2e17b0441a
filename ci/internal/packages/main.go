// Command packages prints the packages that a step of ci/test needs. Its argument names the list, and the file with the
// same name says what that list has.
package main

import (
	"log"
	"os"
)

var printers = map[string]func(){"affected": printAffected, "levels": printLevelDependent, "untracked": printUntracked}

func main() {
	if len(os.Args) != 2 || printers[os.Args[1]] == nil {
		log.Fatal("usage: packages affected|levels|untracked")
	}
	printers[os.Args[1]]()
}
