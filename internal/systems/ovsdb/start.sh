# Usage: start DATABASE FORMED SCHEMA OWN-ADDRESS OTHER-ADDRESSES PROGRAM…
#
# Creates the node's database if there is none, and runs the server. FORMED is empty except on the first node, which
# forms the cluster, but only once: if it loses its data, it joins like the others. The function tool runs ovsdb-tool.
# The election timer is shorter than the default, because a server that returns from a partition forces a few elections
# (there is no pre-vote), each of which takes up to twice the timer.
database=$1 formed=$2 schema=$3 own=$4 others=$5
shift 5

if [ ! -s "$database" ]; then
  rm -f "$database.new"
  mkdir -p "${database%/*}"
  if [ -n "$formed" ] && [ ! -e "$formed" ]; then
    printf %s "$schema" >"$database.schema"
    tool --election-timer=250 create-cluster "$database.new" "$database.schema" "$own" || exit 1
  else
    tool join-cluster "$database.new" kv "$own" $others || exit 1
  fi
  mv "$database.new" "$database"
fi
[ -z "$formed" ] || : >"$formed"
exec "$@" "$database"
