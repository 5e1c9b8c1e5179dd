# shellcheck shell=sh
# For scripts/package and scripts/tarball: sets `preset` to the one that builds for `architecture`, and builds the targets
# in `build`, if any.
case ${architecture:?} in
  "$(dpkg --print-architecture)") preset=release ;;
  arm64) preset=arm64 ;;
  *) echo "$0: cannot build for $architecture here" >&2 && exit 2 ;;
esac
if [ -n "${build:-}" ]; then
  scripts/install --packages
  [ "$preset" = release ] || scripts/install --arm64
  # shellcheck disable=SC2086  # a list of words
  scripts/build "$preset" $build >&2
fi
