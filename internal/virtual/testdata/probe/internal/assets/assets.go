// Package assets has a variable that the linker fills.
package assets

import _ "embed"

//go:embed text.txt

var Text string
