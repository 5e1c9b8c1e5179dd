#!/bin/sh
# Installs one member's files, and starts the member if it is new. `kvorumutl setup` writes this script, which contains secrets.
# Run it as root on the machine that it is named after, as often as you like. A member that is serving is never restarted.
# shellcheck disable=SC2154  # the variables with the files' contents follow the functions
set -eu

etc=/etc/kvorum
default_data=/var/lib/kvorum
drop_in=/etc/systemd/system/kvorum.service.d/archive.conf
contexts=~root/.config/kvorum/contexts
# The configuration that this script last delivered, which shows whether kvorum.yaml was edited on this machine.
delivered=$etc/.kvorum.yaml.setup
# Members that share an archive folder need the same UID. Neither Debian nor systemd allocates this one.
shared_uid=61079

say() { printf '%s: %s\n' "$machine" "$*"; }
fail() { say "error: $*" >&2 && exit 1; }
as_service() { runuser -u kvorum -- "$@"; }
service_state() { systemctl show --property ActiveState --value kvorum; }

# has_content FILE TEXT. Only the shell's own commands get secrets as arguments, so that none shows in the list of processes.
has_content() { [ -f "$1" ] && [ "$(cat "$1" && echo .)" = "$2." ]; }

# write_file FILE TEXT GROUP MODE: replaces the file atomically, because a running member reloads its certificates.
write_file() {
  printf %s "$2" > "$1.unfinished"
  chown "root:$3" "$1.unfinished"
  chmod "$4" "$1.unfinished"
  sync "$1.unfinished"
  mv -f "$1.unfinished" "$1"
}

# install_file NAME TEXT
install_file() {
  ! has_content "$etc/$1" "$2" || return 0
  write_file "$etc/$1" "$2" kvorum 640
  case $1 in join.secret | root.password | archive.env) needs_restart="$needs_restart $1" ;; esac
}

find_data() {
  data=$(sed -n "s/^data-dir:[\"' ]*\([^\"'#]*[^\"'#[:space:]]\).*/\1/p" "$etc/kvorum.yaml" 2> /dev/null | tail -n 1)
  data=${data:-$default_data}
}

has_default_config() { grep -qsxF 'initial-cluster: default=http://127.0.0.1:2380' "$etc/kvorum.yaml"; }

# A purge of the package leaves the secret and the CA behind. A rotation changes only one of the two at a time.
belongs_to_this_cluster() {
  ! has_default_config && { has_content "$etc/join.secret" "$join_secret" || has_content "$etc/ca.pem" "$trusted_cas"; }
}

is_unused_default_member() {
  has_default_config || return 1
  if [ "$(service_state)" = active ]; then
    keys=$(kvorumctl --endpoints 127.0.0.1:2379 get '' --prefix --keys-only --limit 1) && [ -z "$keys" ]
  else
    keys=$(kvorumutl export --with-leased "$data" 2> /dev/null) && [ -z "$keys" ]
  fi
}

# The package starts a cluster of one member, which must make way. Any other data stays untouched.
claim_machine() {
  ! systemctl is-active --quiet etcd || fail "etcd runs here, on the same ports. To replace etcd, see \`kvorum adopt\`."
  if [ -e "$data/member" ] || [ "$(service_state)" = active ]; then
    is_unused_default_member || fail "this machine has the data of another cluster, so nothing was changed." \
      "To discard that data, stop the service kvorum, and delete $data/member."
  fi
  systemctl unmask --quiet kvorum
  systemctl disable --quiet --now kvorum
  [ ! -e "$data/member" ] || mv "$data/member" "$(mktemp -d "${data%/}.before-setup.XXXXXX")"
  rm -f "$delivered"
}

is_empty() { entries=$(ls -A "$1" 2> /dev/null) && { [ -z "$entries" ] || [ "$entries" = lost+found ]; }; }

prepare_archive() {
  # With the minus sign, the service also starts while the folder is missing.
  permission="ReadWritePaths=\"-$(printf %s "$archive" | sed 's/%/%%/g')\""
  ! grep -qsxF -- "$permission" "$drop_in" || return 0
  (umask 022 && mkdir -p "$archive") || fail "cannot create the archive folder. Mount the shared volume, or create the folder there."
  if [ "$(id -u kvorum)" != "$shared_uid" ] && { is_empty "$archive" || ! as_service test -w "$archive"; }; then
    case $(service_state) in
      active | activating) fail "to share $archive, the user kvorum needs a new UID." \
        "On one machine at a time, stop the service, run this script, and start the service." ;;
    esac
    usermod --uid "$shared_uid" kvorum > /dev/null || fail "cannot give the user kvorum the UID $shared_uid, which all members need."
  fi
  # A file server may refuse this to root. The next check decides.
  if is_empty "$archive" && chown kvorum "$archive" 2> /dev/null; then chmod 700 "$archive"; fi
  as_service test -w "$archive" ||
    fail "the user kvorum cannot write to $archive. Choose an empty folder, or make UID $(id -u kvorum) its owner."
  [ "$(stat -L -c %m "$archive")" != / ] ||
    say "warning: $archive is on the root file system. All members must see the same folder, and a backup belongs on another disk."
  (umask 022 && mkdir -p "${drop_in%/*}")
  write_file "$drop_in" "$(cat "$drop_in" 2> /dev/null || echo '[Service]')
$permission
" root 644
  systemctl daemon-reload
}

is_config_edited() {
  [ -e "$etc/kvorum.yaml" ] || return 1
  if [ -e "$delivered" ]; then [ "$(cat "$delivered")" != "$(cat "$etc/kvorum.yaml")" ]; else [ -e "$data/member" ]; fi
}

# As with a package's configuration files, edits on the machine are kept.
install_config() {
  if has_content "$etc/kvorum.yaml" "$config"; then
    rm -f "$etc/kvorum.yaml.new"
  elif ! is_config_edited; then
    write_file "$etc/kvorum.yaml.new" "$config" kvorum 640
    report=$(as_service kvorum --check-config --config-file "$etc/kvorum.yaml.new" 2>&1) || fail "the new settings were not installed:
$report"
    [ -e "$delivered" ] || [ ! -e "$etc/kvorum.yaml" ] || cp -p "$etc/kvorum.yaml" "$etc/kvorum.yaml.before-setup"
    mv -f "$etc/kvorum.yaml.new" "$etc/kvorum.yaml"
    needs_restart="$needs_restart kvorum.yaml"
  elif ! has_content "$delivered" "$config"; then
    write_file "$etc/kvorum.yaml.new" "$config" kvorum 640
    say "warning: $etc/kvorum.yaml was edited on this machine, and is kept. Merge the new settings from $etc/kvorum.yaml.new."
  fi
  write_file "$delivered" "$config" root 600
}

install_context() {
  mkdir -p "$contexts"
  write_file "$contexts/member.yaml" "$context" root 600
  [ -e "$contexts/current" ] || echo member > "$contexts/current"
}

# A new member is ready only once the other machines have started, so only an immediate failure shows here.
start_member() {
  systemctl enable --quiet kvorum
  systemctl restart --no-block kvorum
  sleep 1
  case $(systemctl show --property SubState --value kvorum) in
    failed | auto-restart*) fail "the member did not start: $(journalctl --unit kvorum --output cat --lines 5)" ;;
  esac
  say "started"
}

main() {
  PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin
  umask 077
  cd /
  [ "$(id -u)" = 0 ] || fail "run this script as root."
  if ! command -v kvorum > /dev/null || ! id -u kvorum > /dev/null 2>&1 || [ ! -d "$etc" ]; then fail "install the package kvorum first."; fi
  needs_restart=""
  find_data
  belongs_to_this_cluster || claim_machine
  [ -z "$archive" ] || prepare_archive
  install_file ca.pem "$trusted_cas"
  install_file join.secret "$join_secret"
  install_other_files
  install_config
  install_context
  find_data
  state=$(service_state)
  # A member that is still activating has no leader, perhaps because of the old settings.
  if { [ "$state" != active ] && [ ! -e "$data/member" ]; } || { [ "$state" = activating ] && [ -n "$needs_restart" ]; }; then
    start_member
  elif [ -n "$needs_restart" ]; then
    say "updated; at its next start, the member reads the new$needs_restart"
  else
    say "updated"
  fi
}
