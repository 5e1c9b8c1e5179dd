#!/bin/bash
# Functions for trying Kvorum on one Linux machine, where every address that begins with 127. is local.
# A member keeps its data in the directory NAME, its server log in NAME.log, and its process ID in NAME.pid.
# usage: source examples/functions.sh

# start NAME ADDRESS [FLAGS]: starts a member in the background. FLAGS can override the URLs.
start() {
  kvorum --name "$1" --data-dir "$1" \
    --listen-peer-urls "http://$2:2380" --initial-advertise-peer-urls "http://$2:2380" \
    --listen-client-urls "http://$2:2379" --advertise-client-urls "http://$2:2379" "${@:3}" 2>> "$1.log" &
  echo $! > "$1.pid"
}

# start_three [FLAGS]: bootstraps m1, m2 and m3 from the list CLUSTER, points kvorumctl at them, and waits until all are healthy.
# shellcheck disable=SC2120  # the flags are optional
start_three() {
  local i
  CLUSTER=m1=http://127.0.0.1:2380,m2=http://127.0.0.2:2380,m3=http://127.0.0.3:2380
  for i in 1 2 3; do start "m$i" "127.0.0.$i" --initial-cluster "$CLUSTER" "$@"; done
  export ETCDCTL_ENDPOINTS=127.0.0.1:2379,127.0.0.2:2379,127.0.0.3:2379
  retry kvorumctl endpoint health
}

# stop NAME...: shuts the members down, and waits until they have exited.
stop() {
  local name
  for name in "$@"; do kill "$(cat "$name.pid")"; done
  for name in "$@"; do wait "$(cat "$name.pid")" || true; done
}

# destroy NAME...: kills the members and deletes their data, as if their machines were lost.
destroy() {
  local name
  for name in "$@"; do kill -9 "$(cat "$name.pid")"; done
  for name in "$@"; do wait "$(cat "$name.pid")" 2> /dev/null || true; done
  rm -r "$@"
}

# retry COMMAND...: repeats the command until it succeeds, for up to two minutes, and prints the last output.
retry() {
  local output deadline=$((SECONDS + 120))
  until output=$("$@" 2>&1); do
    ((SECONDS < deadline)) || { echo "$output" >&2; return 1; }
    sleep 0.2
  done
  echo "$output"
}

# begin_example: makes a script stop at the first error, work in a temporary directory, and end its members when it exits.
begin_example() {
  set -euo pipefail
  unset "${!ETCD@}" # the caller's settings are meant for another cluster
  # The examples remove members and overwrite keys, so their commands must not reach a server that is already running.
  if (: < /dev/tcp/127.0.0.1/2379) 2> /dev/null; then
    echo "Stop the server on 127.0.0.1:2379 first." >&2
    exit 1
  fi
  example_directory=$(mktemp -d)
  cd "$example_directory"
  export XDG_CONFIG_HOME=$example_directory # keeps the example's contexts apart from the caller's
  trap end_example EXIT
}

end_example() {
  local status=$? process
  for process in $(jobs -p); do kill -9 "$process" || true; done 2> /dev/null
  wait 2> /dev/null
  if ((status == 0)); then rm -r "$example_directory"; else echo "The server logs are in $example_directory." >&2; fi
}
