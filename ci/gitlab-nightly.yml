# A nightly run on GitLab: include this file in .gitlab-ci.yml and add a pipeline schedule. docs/nightly.md explains it.
stages: [test, report]

nightly:
  stage: test
  image: golang:1.26
  rules: [{if: $CI_PIPELINE_SOURCE == "schedule"}]
  parallel: 4 # one machine for each part of the tests
  timeout: 6h
  variables: {ARGUMENTS: --budget 5h}
  cache: {key: nights, paths: [runs/nightly/*/nightly.json], policy: pull} # earlier nightly runs, for comparison
  script:
  - apt-get update -qq
  - apt-get install -y -qq --no-install-recommends etcd-server redis-server openvswitch-common iproute2
  - go build -o bin/ ./cmd/...
  - mkdir -p runs && mv runs "part-$CI_NODE_INDEX" # later jobs download the files of all parts to one directory
  - bin/checker nightly --runs "part-$CI_NODE_INDEX" --keep-days 0 --shard "$CI_NODE_INDEX/$CI_NODE_TOTAL" $ARGUMENTS
  after_script:
  - rm -f part-*/latest
  artifacts: {when: always, paths: [part-*], expire_in: 1 day}

report:
  stage: report
  image: golang:1.26
  rules: [{if: $CI_PIPELINE_SOURCE == "schedule", when: always}]
  cache: {key: nights, paths: [runs/nightly/*/nightly.json], when: always}
  script:
  - go build -o bin/ ./cmd/checker
  - bin/checker nightly merge part-*
  artifacts:
    when: always
    paths: [runs]
    reports: {junit: runs/nightly/*/junit.xml}
    expire_in: 14 days

# The fuzz targets of Capsize itself. Delete this job if you test only your own system.
fuzz:
  stage: report # the job report downloads the artifacts of the stage before
  needs: []
  image: golang:1.26
  rules: [{if: $CI_PIPELINE_SOURCE == "schedule"}]
  timeout: 6h
  script:
  - ci/fuzz -time 2m -keep fuzz-failures
  # Copy the content of this directory to a checkout, and go test repeats each failure.
  artifacts: {when: on_failure, paths: [fuzz-failures], expire_in: 30 days}
