# shellcheck shell=sh
# A node with storage runs this before the command in redis-node.yaml. The operator leaves out the comments.
server="$(command -v valkey-server || command -v redis-server)"

# Redis 6.2 keeps its data in appendonly.aof, later versions in appendonlydir, and each ignores the other's. A node that
# loaded the older of the two would vote at once, without the leases that it has granted since. If a volume has both, or
# would get both now, the node starts empty, and so goes into quarantine.
case "$("$server" --version)" in *" v=6."*) touch /data/appendonly.aof || exit ;; esac
if [ -e /data/appendonly.aof ] && [ -e /data/appendonlydir ]; then
  # In this order, an interruption leaves both, or only an empty file.
  { true >/data/appendonly.aof && rm -rf /data/appendonlydir && rm /data/appendonly.aof; } || exit
fi

# Older volumes begin with a snapshot, which other servers and older versions cannot read. A server that nobody can reach
# rewrites it as commands. If that fails or takes ten seconds, the node starts with the snapshot.
set -- /data/appendonlydir/*.base.rdb
if [ -e "$1" ]; then
  "$server" --port 0 --unixsocket rewrite.sock --dir /data --save "" --appendonly yes --aof-use-rdb-preamble no \
    --auto-aof-rewrite-min-size 1 --auto-aof-rewrite-percentage 1 &
  tries=100
  while [ -e "$1" ] && [ "$tries" -gt 0 ] && kill -0 "$!" 2>/dev/null; do
    tries=$((tries - 1))
    sleep 0.1
  done
  kill "$!" 2>/dev/null
  wait
fi
