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

# stage_file NAME TEXT
stage_file() { write_file "$stage/$1" "$2" kvorum 640; }

# Reads a configuration from the standard input.
data_dir() {
  dir=$(sed -n "s/^data-dir:[\"' ]*\([^\"'#]*[^\"'#[:space:]]\).*/\1/p" | tail -n 1)
  echo "${dir:-$default_data}"
}

find_data() {
  data=$default_data
  [ ! -e "$etc/kvorum.yaml" ] || data=$(data_dir < "$etc/kvorum.yaml")
}

has_default_config() { grep -qsxF 'initial-cluster: default=http://127.0.0.1:2380' "$etc/kvorum.yaml"; }

is_unused_default_member() {
  has_default_config || return 1
  if [ "$(service_state)" = active ]; then
    keys=$(kvorumctl --endpoints 127.0.0.1:2379 get '' --prefix --keys-only --limit 1) && [ -z "$keys" ]
  else
    keys=$(kvorumutl export --with-leased "$data" 2> /dev/null) && [ -z "$keys" ]
  fi
}

# refuse_data DATA_DIR. The data may be this cluster's own, if only the ID is lost.
refuse_data() {
  fail "this machine has data in $1, but not the setup.id of this folder, so nothing was changed." \
    "If you did set up this member from this folder, copy setup.id to $etc." \
    "Only if no cluster needs that data any more, stop the service kvorum, and move $1/member away."
}

# The package starts a cluster of one member, which must make way. Any other data stays untouched.
claim_machine() {
  ! systemctl is-active --quiet etcd || fail "etcd runs here, on the same ports. To replace etcd, see \`kvorum adopt\`."
  new_data=$(printf %s "$config" | data_dir)
  [ "$new_data" = "$data" ] || [ ! -e "$new_data/member" ] || refuse_data "$new_data"
  if [ -e "$data/member" ] || [ "$(service_state)" = active ]; then is_unused_default_member || refuse_data "$data"; fi
  systemctl unmask --quiet kvorum
  systemctl disable --quiet --now kvorum
  if [ -e "$data/member" ]; then
    aside=$(mktemp -d "${data%/}.before-setup.XXXXXX")
    mv "$data/member" "$aside"
    say "moved the files of the package's single member to $aside"
  fi
  rm -f "$delivered"
}

check_name() {
  [ ! -e "$etc/setup.name" ] || has_content "$etc/setup.name" "$machine" ||
    fail "this machine was set up as $(cat "$etc/setup.name"), so nothing was changed. If its name has changed, delete $etc/setup.name."
}

is_empty() { entries=$(ls -A "$1" 2> /dev/null) && { [ -z "$entries" ] || [ "$entries" = lost+found ]; }; }

# With the minus sign, the service also starts while the folder is missing.
archive_permission() { printf 'ReadWritePaths="-%s"' "$(printf %s "$archive" | sed 's/%/%%/g')"; }
is_archive_new() { [ -n "$archive" ] && ! grep -qsxF -- "$(archive_permission)" "$drop_in"; }

prepare_archive() {
  (umask 022 && mkdir -p "$archive") || fail "cannot create the archive folder. Mount the shared volume, or create the folder there."
  if [ "$(id -u kvorum)" != "$shared_uid" ] && { is_empty "$archive" || ! as_service test -w "$archive"; }; then
    case $(service_state) in
      active | activating) fail "to share $archive, the user kvorum needs a new UID." \
        "On one machine at a time, stop the service, run this script, and start the service." ;;
    esac
    uid=$(id -u kvorum)
    usermod --uid "$shared_uid" kvorum > /dev/null || fail "cannot give the user kvorum the UID $shared_uid, which all members need."
    old_uid=$uid
  fi
  # A file server may refuse this to root. The next check decides.
  if is_empty "$archive" && chown kvorum "$archive" 2> /dev/null; then chmod 700 "$archive"; fi
  as_service test -w "$archive" ||
    fail "the user kvorum cannot write to $archive. Choose an empty folder, or make UID $(id -u kvorum) its owner."
  [ "$(stat -L -c %m "$archive")" != / ] ||
    say "warning: $archive is on the root file system. All members must see the same folder, and a backup belongs on another disk."
}

permit_archive() {
  (umask 022 && mkdir -p "${drop_in%/*}")
  write_file "$drop_in" "$(cat "$drop_in" 2> /dev/null || echo '[Service]')
$(archive_permission)
" root 644
  systemctl daemon-reload
}

is_config_edited() {
  [ -e "$etc/kvorum.yaml" ] || return 1
  if [ -e "$delivered" ]; then [ "$(cat "$delivered")" != "$(cat "$etc/kvorum.yaml")" ]; else [ -e "$data/member" ]; fi
}

# Checks the staged files with the configuration that the member's next start will read.
check_staged_files() {
  names=$(cd "$stage" && printf '%s|' *)
  boundary='[^[:alnum:]._/-]'
  settings=$(if is_config_edited; then cat "$etc/kvorum.yaml"; else printf %s "$config"; fi |
    sed -E "s#($boundary)$etc/(${names%|})($boundary|\$)#\1$stage/\2\3#g")
  stage_file kvorum.yaml "$settings
"
  report=$(as_service kvorum --check-config --config-file "$stage/kvorum.yaml" 2>&1) || fail "no file was installed:
$(printf %s "$report" | sed "s#$stage#$etc#g")"
  rm "$stage/kvorum.yaml"
}

install_staged_files() {
  for file in "$stage"/*; do
    name=${file##*/}
    ! cmp -s "$file" "$etc/$name" || continue
    [ -e "$delivered" ] || [ ! -e "$etc/$name" ] || cp -p "$etc/$name" "$etc/$name.before-setup"
    mv -f "$file" "$etc/$name"
    case $name in join.secret | root.password | archive.env) needs_restart="$needs_restart $name" ;; esac
  done
}

# usermod changes the owner only below /var/lib/kvorum, so the new UID stays only if the check has passed.
clean_up() {
  rm -rf "$stage"
  [ -n "$old_uid" ] || return 0
  usermod --uid "$old_uid" kvorum > /dev/null
  say "the user kvorum keeps the UID $old_uid. To share the archive, the user needs the UID $shared_uid." \
    "If access to the member's own files was denied, run \`chown -R --from=$old_uid $shared_uid\` on their folders, and then this script." >&2
}

# As with a package's configuration files, edits on the machine are kept.
install_config() {
  if has_content "$etc/kvorum.yaml" "$config"; then
    rm -f "$etc/kvorum.yaml.new"
  elif ! is_config_edited; then
    write_file "$etc/kvorum.yaml.new" "$config" kvorum 640
    [ -e "$delivered" ] || [ ! -e "$etc/kvorum.yaml" ] || cp -p "$etc/kvorum.yaml" "$etc/kvorum.yaml.before-setup"
    mv -f "$etc/kvorum.yaml.new" "$etc/kvorum.yaml"
    needs_restart="$needs_restart kvorum.yaml"
  elif ! has_content "$delivered" "$config"; then
    write_file "$etc/kvorum.yaml.new" "$config" kvorum 640
  fi
  [ ! -e "$etc/kvorum.yaml.new" ] ||
    say "warning: $etc/kvorum.yaml was edited on this machine, and is kept. Merge the new settings from kvorum.yaml.new, and delete that file."
  write_file "$delivered" "$config" root 600
}

install_context() {
  mkdir -p "$contexts"
  write_file "$contexts/member.yaml" "$context" root 600
  [ -e "$contexts/current" ] || echo member > "$contexts/current"
}

# A new member is ready only once the other machines have started, so only an immediate failure shows here.
start_member() {
  if [ ! -e "$data/member" ] && [ -e "$etc/kvorum.yaml.new" ]; then
    systemctl disable --quiet kvorum
    fail "the member was not started: it has no data, and could bootstrap an empty cluster with the old settings." \
      "Merge $etc/kvorum.yaml.new into kvorum.yaml, delete kvorum.yaml.new, and run this script again."
  fi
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
  kvorum --help 2>&1 | grep -q -e --check-config || fail "this release of Kvorum is too old, so nothing was changed. Upgrade the package first."
  needs_restart="" old_uid=""
  find_data
  if has_content "$etc/setup.id" "$setup_id"; then check_name; else claim_machine; fi
  stage=$(mktemp -d "$etc/.staged.XXXXXX")
  trap clean_up EXIT
  trap 'exit 1' HUP INT TERM
  chown root:kvorum "$stage"
  chmod 750 "$stage"
  stage_file setup.id "$setup_id"
  stage_file setup.name "$machine"
  stage_other_files
  if is_archive_new; then
    prepare_archive
  elif [ -n "$archive" ] && [ ! -e "$archive" ]; then
    # A folder that this script created could hide a volume that is not mounted.
    say "warning: $archive is missing. Mount its volume, or create the folder for the user kvorum. Then restart the service."
  fi
  check_staged_files
  old_uid=""
  if is_archive_new; then permit_archive; fi
  install_staged_files
  install_config
  install_context
  find_data
  state=$(service_state)
  # A member that is still activating has no leader, perhaps because of the old settings.
  if { [ "$state" != active ] && [ ! -e "$data/member" ]; } || { [ "$state" = activating ] && [ -n "$needs_restart" ]; }; then
    start_member
  elif [ -n "$needs_restart" ]; then
    say "updated; at its next start, the member reads the new$needs_restart"
    case $needs_restart in
      *root.password*) say "warning: \`sudo kvorumctl\` fails here until a member has restarted with the new root.password." ;;
    esac
  else
    say "updated"
  fi
}
