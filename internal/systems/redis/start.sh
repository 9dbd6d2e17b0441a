# Usage: start DATA SERVER-CONFIG SENTINEL-CONFIG LOG LINE PROGRAM…
#
# Runs a server and a sentinel as one process, which is the server. The sentinel is a descendant of the server, so
# that every fault reaches both. If one of them exits, so does the other.
data=$1 server=$2 sentinel=$3 log=$4 line=$5
shift 5

# first NAME TEXT: writes a configuration for the first start. An existing file has newer state.
first() {
  [ -e "$data/$1" ] && return
  printf %s "$2" >"$data/$1.new" && mv "$data/$1.new" "$data/$1"
}

[ -e "$data/sentinel.conf" ] || fresh=yes
mkdir -p "$data" && first server.conf "$server" && first sentinel.conf "$sentinel" || exit 1

{
  # At the first start, sentinels would miss a master that is not up yet, and promote another server.
  while [ "$fresh" ] && ! grep -qF "$line" "$log"; do sleep 0.1; done
  "$@" "$data/sentinel.conf" --sentinel
  echo "the sentinel exited with status $?: stopping the server"
  kill -KILL $$
} &
exec "$@" "$data/server.conf"
