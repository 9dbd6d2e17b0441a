//go:build !linux || !amd64

package main

import "log"

func main() { log.Fatal("the supervisor needs Linux on amd64") }
