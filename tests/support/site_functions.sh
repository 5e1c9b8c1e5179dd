#!/bin/bash
# Lets a page that uses `kvorumutl setup` run without systemd or root. A machine is a loopback address and a folder of that name, with the
# member's process ID in `pid`. tests/e2e/deployment/setup_guide_test.py runs the same pages on real machines.
# shellcheck disable=SC2317  # the installation script calls the functions in `ssh`

export XDG_CONFIG_HOME=$PWD/config
MACHINES=$PWD

# ssh ADDRESS sudo COMMAND...
ssh() (
  home=$MACHINES/$1 address=$1
  mkdir -p "$home/etc/kvorum"
  on_this_machine() {
    sed -e "s#/etc/#$home&#g; s#/var/lib/kvorum#$home/data#g; s#~root#$home#; s#/srv/#$MACHINES&#g; s#0\.0\.0\.0#$address#" \
      -e "s#^enable-v2: .*#&\nlisten-peer-urls: http://$address:2380\nbcrypt-cost: 4#"
  }
  is_running() { [ -e "$home/pid" ] && grep -qsv '^[0-9]* ([^)]*) Z' "/proc/$(cat "$home/pid")/stat"; }
  systemctl() {
    case $1:$* in
      is-active:*) return 3 ;;
      show:*) if is_running; then echo active; else echo inactive; fi ;;
      stop:*) while is_running; do kill "$(cat "$home/pid")" || true; sleep 0.1; done ;;
      start:* | restart:*)
        systemctl stop
        kvorum --config-file "$home/etc/kvorum/kvorum.yaml" &>> "$home/member.log" &
        echo $! > "$home/pid" ;;
    esac
  }
  id() { if [ "$*" = -u ]; then echo 0; else echo 61079; fi; }
  chown() { :; }
  stat() { echo /srv; }
  runuser() { "${@:4}"; }
  set +x +o pipefail
  export XDG_CONFIG_HOME=$home/.config
  if [ "$3" = sh ]; then eval "$(on_this_machine)"; else eval "$(printf '%q ' "${@:3}" | on_this_machine)"; fi
)

# make_site ADDRESS...: the result of docs/guide/cluster.md, "Make a cluster".
make_site() {
  local m
  kvorumutl setup --out site --archive /srv/archive "$@"
  for m in "$@"; do ssh "$m" sudo sh < "site/machines/$m.sh"; done
  kvorumctl context use site
  until kvorumctl status | grep 'tolerates 1 failure.*nothing to do'; do sleep 0.2; done
}
