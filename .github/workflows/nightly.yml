# The nightly run of Capsize's own repository.
# For the repository of your system, `checker init --ci github` writes a workflow. See CONTRIBUTING.md.
name: nightly
on:
  schedule:
  - cron: "0 1 * * *"
  workflow_dispatch:
    inputs:
      arguments:
        description: "arguments of checker nightly, such as ci/nightly.yaml --only etcd-*"
permissions:
  contents: read
concurrency: nightly
env:
  # The variables that the checker needs below sudo, for annotations, summaries and links. sudo-rs ignores -E.
  KEEP: GITHUB_ACTIONS,GITHUB_STEP_SUMMARY,GITHUB_RUN_ID,GITHUB_SERVER_URL,GITHUB_REPOSITORY,GITHUB_SHA

jobs:
  nightly:
    runs-on: ubuntu-24.04
    timeout-minutes: 355
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4] # one machine for each part of the tests
    env:
      ARGUMENTS: ${{ inputs.arguments || 'ci/nightly.yaml --budget 5h' }}
      SHARD: ${{ matrix.part }}/${{ strategy.job-total }}
      RUNS: runs
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with: {go-version: 1.27.5}
    - name: Install the systems under test
      run: |
        sudo apt-get update -qq
        sudo apt-get install -y -qq --no-install-recommends etcd-server redis-server openvswitch-common

    # The results of earlier nightly runs, for comparison.
    - uses: actions/cache/restore@v6
      with:
        path: runs/nightly/*/nightly.json
        key: nights-${{ github.run_id }}
        restore-keys: nights-

    - name: Test
      run: |
        go build -o bin/ ./cmd/...
        read -r -a arguments <<< "$ARGUMENTS" # without expanding patterns, which are for the checker
        # As root, because some systems need a network namespace for each node.
        sudo --preserve-env="$KEEP" env "PATH=$PATH" "HOME=$HOME" bin/checker nightly \
          --runs "$RUNS" --keep-days 0 --shard "$SHARD" "${arguments[@]}"

    - uses: actions/upload-artifact@v7
      if: always()
      with:
        name: part-${{ matrix.part }}
        path: |
          runs
          !runs/latest
          !runs/**/cluster
        retention-days: 1

  report:
    needs: nightly
    if: always()
    runs-on: ubuntu-24.04
    env: {PARTS: parts, RUNS: runs}
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with: {go-version: 1.27.5}
    - uses: actions/cache/restore@v6
      with:
        path: runs/nightly/*/nightly.json
        key: nights-${{ github.run_id }}
        restore-keys: nights-
    - uses: actions/download-artifact@v8
      with: {pattern: part-*, path: parts}
    - name: Join the parts
      env:
        CAPSIZE_NOTIFY: ${{ secrets.CAPSIZE_NOTIFY }} # optional: the webhook of a chat
      run: |
        go build -o bin/ ./cmd/checker
        bin/checker nightly merge --runs "$RUNS" "$PARTS"
    - uses: actions/cache/save@v6
      if: always()
      with:
        path: runs/nightly/*/nightly.json
        key: nights-${{ github.run_id }}-${{ github.run_attempt }}
    # Complete directories of failed runs, and the reports of all others. Start with the newest runs/nightly/*/index.html.
    - uses: actions/upload-artifact@v7
      if: always()
      with:
        name: nightly
        path: |
          runs
          !runs/latest
          !runs/**/cluster
        retention-days: 14

  # Correct systems must not be invalid.
  soak:
    runs-on: ubuntu-24.04
    timeout-minutes: 355
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with: {go-version: 1.27.5}
    - name: Install etcd
      run: |
        sudo apt-get update -qq
        sudo apt-get install -y -qq --no-install-recommends etcd-server
    - name: Correct systems under random faults
      run: sudo --preserve-env="$KEEP" env "PATH=$PATH" "HOME=$HOME" go run ./ci/soak -busy 2 -store runs/soak
    - uses: actions/upload-artifact@v7
      if: failure()
      with:
        name: soak
        path: runs/soak
        retention-days: 14

  # A long search of a correct system must be valid.
  false-alarms:
    runs-on: ubuntu-24.04
    timeout-minutes: 355
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with: {go-version: 1.27.5}
    - name: Install etcd
      run: |
        sudo apt-get update -qq
        sudo apt-get install -y -qq --no-install-recommends etcd-server
    - name: Search correct systems
      run: sudo --preserve-env="$KEEP" env "PATH=$PATH" "HOME=$HOME" ci/false-alarms
    - uses: actions/upload-artifact@v7
      if: failure()
      with:
        name: false-alarms
        path: |
          runs/false-alarms
          !runs/**/cluster
        retention-days: 14

  # No habit of a correct server may be accused, and no habit may hide a bug.
  pairs:
    runs-on: ubuntu-24.04
    timeout-minutes: 355
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with: {go-version: 1.27.5}
    - name: Try each bug beside each habit
      run: |
        go build -o bin/ ./cmd/checker
        go test ./ci/pairs -v -timeout 0 -checker "$PWD/bin/checker"
    - uses: actions/upload-artifact@v7
      if: failure()
      with:
        name: pairs
        path: |
          runs/pairs
          !runs/**/cluster
        retention-days: 14

  # With --known shipped, a new bug that looks like an open one must be invalid, and the unchanged library valid.
  lookalikes:
    runs-on: ubuntu-24.04
    timeout-minutes: 355
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with: {go-version: 1.27.5}
    - name: Search the libraries with and without new bugs
      run: |
        go build -o bin/ ./cmd/checker
        go test ./ci/lookalikes -v -timeout 0 -checker "$PWD/bin/checker" -runs "$PWD/runs/lookalikes"
    - uses: actions/upload-artifact@v7
      if: failure()
      with:
        name: lookalikes
        path: runs/lookalikes
        retention-days: 14

  # Which deliberate bugs of the reference node do the checkers detect?
  power:
    runs-on: ubuntu-24.04
    timeout-minutes: 355
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with: {go-version: 1.27.5}
    - run: go build -o bin/ ./ci/power
    - name: Mutants and correct variants in virtual time
      run: sudo --preserve-env="$KEEP" env "PATH=$PATH" "HOME=$HOME" bin/power
    - name: The same with real processes
      if: ${{ !cancelled() }}
      run: sudo --preserve-env="$KEEP" env "PATH=$PATH" "HOME=$HOME" bin/power -real -runs runs/real
    - uses: actions/upload-artifact@v7
      if: always()
      with:
        name: power
        path: |
          runs
          !runs/latest
          !runs/**/cluster
          !runs/**/power/source
          !runs/**/power/raftnode
        retention-days: 14

  # The tests that do not fit into CI.
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 355
    steps:
    - uses: actions/checkout@v7
      with: {fetch-depth: 0} # some tests build earlier commits
    - uses: actions/setup-go@v7
      with: {go-version: 1.27.5, cache: false} # the tests run as root
    - name: Allow user namespaces, which some tests need and Ubuntu restricts
      run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
    - name: The nightly level of the tests
      run: sudo --preserve-env="$KEEP" env "PATH=$PATH" "HOME=$HOME" ci/test --require-docker nightly

  # The test suites of other projects must give the same results with and without the supervisor.
  suites:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:12 # whose packages have the suites
      options: --privileged # for namespaces and ptrace
    steps:
    - name: Install what fetches and builds the suites
      run: |
        apt-get update -qq
        apt-get install -y -qq --no-install-recommends ca-certificates cargo dpkg-dev gcc git libc6-dev netbase \
          procps python3
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with: {go-version: 1.27.5, cache: false}
    - name: Allow user namespaces, which the suites need and Ubuntu restricts
      run: sysctl kernel.apparmor_restrict_unprivileged_userns=0
    - name: Compare the supervisor with Linux
      run: go run -buildvcs=false ./ci/suites -v

  kubernetes:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with: {go-version: 1.27.5}
    - uses: actions/cache@v6
      with:
        path: ~/.cache/capsize-kubernetes/hyperkube-*
        key: kubernetes-${{ hashFiles('ci/hyperkube/go.mod', 'ci/hyperkube/main.go') }}
    - name: The tests on a real Kubernetes
      run: sudo --preserve-env="$KEEP" env "PATH=$PATH" "HOME=$HOME" ci/kubernetes

  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 355
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with: {go-version: 1.27.5}
    - name: Every fuzz target of every module
      run: ci/fuzz -time 2m -keep fuzz-failures
    # Unpack the artifact in a checkout, and go test repeats each failure.
    - uses: actions/upload-artifact@v7
      if: failure()
      with:
        name: fuzz-failures
        path: fuzz-failures
        retention-days: 30
