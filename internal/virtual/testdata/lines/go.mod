module lines

go 1.27.0
