// Package checks has the checks that send their own requests to a live cluster, and record whether its answers meet
// their demands. Each file is one check. Its comment says which bug the check catches, and which correct behaviour it
// must not accuse. A check that is large, or that other checks use, has a subpackage.
//
// Package phases has the order of the checks, and package probe says how to add one.
package checks
