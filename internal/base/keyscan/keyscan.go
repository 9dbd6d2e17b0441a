// Package keyscan finds the keys of scripts in the files of a node, without knowing any format.
package keyscan
