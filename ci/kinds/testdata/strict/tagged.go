//go:build strict

package main

const isTagged = true
