package main

import (
	"log"
	"time"
)

// spawn starts every goroutine of backlog, so only its callers tell them apart.
func spawn(f func()) { go f() }

// backlog exits if the consumer of a queue falls behind its producer.
func backlog() {
	queue := make(chan int, 20)
	spawn(func() {
		for range queue {
		}
	})
	spawn(func() {
		for range time.Tick(time.Millisecond) {
			select {
			case queue <- 0:
			default:
				log.Fatal("the queue is full")
			}
		}
	})
}
