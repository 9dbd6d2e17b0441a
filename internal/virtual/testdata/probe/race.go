package main

import (
	"log"
	"sync/atomic"
	"time"
)

var halfDone, calls atomic.Int64

// race exits if one goroutine sees the other between two stores, which have no wait between them.
func race() {
	go func() {
		for range time.Tick(time.Millisecond) {
			if halfDone.Load() == 1 {
				log.Fatal("overtaken")
			}
		}
	}()
	for range time.Tick(5 * time.Millisecond) {
		halfDone.Store(1)
		between()
		halfDone.Store(0)
	}
}

func between() {
	calls.Add(1)
	calls.Add(1)
	calls.Add(1)
}
