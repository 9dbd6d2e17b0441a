// Package main does not build, like that of the course. So go mod tidy fails in this tree.
package main

import _ "6.5840/missing"
