# The linters of Go code, which "ci/test lint" and "ci/test changed" run in all modules.
version: "2"
run:
  allow-parallel-runners: true
linters:
  default: none
  enable: [errcheck, govet, ineffassign, staticcheck, unused]
  settings:
    errcheck:
      exclude-functions: [fmt.Fprint, fmt.Fprintf, fmt.Fprintln]
    staticcheck: # the default checks of the command staticcheck
      checks: [all, -QF*, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -ST1023]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
