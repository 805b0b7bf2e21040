#!/usr/bin/env bash
# The container of a member is taken away, another container gets its address, and the member returns with a new one.
# Then the same again, and its disk is lost too. Run it against the members of compose.yaml while clients write; in the
# end, no acknowledged write may be missing:
#   tidalctl drill run -- deploy/container/move.sh tidal-2
set -euo pipefail
member=${1:-tidal-2}

compose() { docker compose -f "$(dirname "$0")/compose.yaml" "$@"; }
address_of() { docker inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$(compose ps --quiet "$1")"; }
take_away() { compose kill "$1" && compose rm --force "$1"; }
lose_disk() { docker volume rm "tidal_$1"; }
occupy() { docker run --detach --rm --name tidal-stranger --network tidal_default --ip "$1" tidal:dev; }
vacate() { docker rm --force --volumes tidal-stranger; }
bring_back() { compose up --detach --no-deps --no-build "$1"; }
# Other hosts than containers are a file that defines these functions.
[ -z "${MOVE_HOSTS:-}" ] || . "$MOVE_HOSTS"

# An interrupted drill must leave neither the other container nor a missing member. Either step may have nothing to do.
is_moving=false
clean_up() {
  $is_moving || return 0
  vacate > /dev/null 2>&1 || true
  bring_back "$member"
  echo "the move did not finish: the other container is gone, and $member was started again" >&2
}
trap clean_up EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

for disk in kept lost; do
  was=$(address_of "$member")
  is_moving=true
  take_away "$member"
  [ "$disk" = kept ] || lose_disk "$member"
  occupy "$was"
  start=$(date +%s%3N)
  bring_back "$member"
  # The error of wait would say that nothing changed, which is true only of that command.
  tidalctl wait --for=healthy --timeout 2m 2> /dev/null || { tidalctl status >&2; exit 1; }
  now=$(address_of "$member")
  [ "$now" != "$was" ] || { echo "$member has its old address $was" >&2; exit 1; }
  echo "$member, disk $disk, moved from $was to $now: healthy after $(($(date +%s%3N) - start)) ms"
  vacate
  is_moving=false
done
