module 6.5840

// This release stays old on purpose, because students test the tree as their course has given it to them.
go 1.22
