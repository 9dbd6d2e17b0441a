# Usage: start DATA ID CONFIGURATION
#
# Writes a server's files and executes the server. Java and the classes are at the paths of Debian's package.
classes=/usr/share/java
if [ ! -e "$classes/zookeeper.jar" ] || ! command -v java >/dev/null; then
  echo "ZooKeeper is not installed on this node (Debian: apt-get install zookeeper)"
  exit 1
fi
mkdir -p "$1" && printf '%s\n' "$2" >"$1/myid" && printf '%s\n' "$3" >"$1/zoo.cfg" || exit 1
exec java -Xmx128m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp "$classes/slf4j-simple.jar:$classes/zookeeper.jar" \
  org.apache.zookeeper.server.quorum.QuorumPeerMain "$1/zoo.cfg"
