module example.com/unchanged

// This release stays old on purpose, because a program needs no change to be tested, not even a newer Go. The tests
// that earlier releases of Capsize have saved run this program too.
go 1.22
