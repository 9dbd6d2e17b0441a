#!/bin/sh
# Starts an etcd for each group. The arguments are the node's name, and then for each group its name, its addresses for
# clients and for peers, and its members.
node=$1
shift
while [ $# -gt 0 ]; do
  ./etcd --name="$node" --data-dir="data/$1" --logger=zap --log-outputs=stderr \
    --listen-client-urls="http://$2" --advertise-client-urls="http://$2" \
    --listen-peer-urls="http://$3" --initial-advertise-peer-urls="http://$3" --initial-cluster="$4" 2>&1 |
    sed -u "s/^/group $1: /" &
  shift 4
done
wait
