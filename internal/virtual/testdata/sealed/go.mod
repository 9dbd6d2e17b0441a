module sealed

go 1.27.0
