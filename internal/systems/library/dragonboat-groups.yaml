# The keys that replace those of system.yaml and store.yaml if the node has several shards.
status: {each: groups, group: group}
state: {each: groups, group: group}
leader-line: '\[0*(?P<group>\d+):\d+\] t(?P<term>\d+) became leader'
