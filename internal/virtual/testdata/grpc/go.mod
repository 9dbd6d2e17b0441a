module store

go 1.27.0
