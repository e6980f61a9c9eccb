#!/bin/sh
# Makes this machine a node. Its arguments go to `wheelhouse-node join`.
set -eu
endpoint='' server_name='' ca_hash='' ca='' offered=''

fail() {
  echo "error: $*" >&2
  exit 1
}

check_machine() {
  [ -n "${WHEELHOUSE_NODE_TOKEN:-}" ] || fail "set WHEELHOUSE_NODE_TOKEN"
  architecture=$(uname -m)
  if [ -n "$offered" ]; then
    needed=$(echo "$offered" | sed -n "s/^$architecture 2\.//p")
    [ -n "$needed" ] || fail "the service has no agent for $architecture, only for: $(echo "$offered" | cut -d' ' -f1 | xargs)"
    libc=$(getconf GNU_LIBC_VERSION 2>/dev/null) || fail "the agent needs glibc 2.$needed, and this machine has another C library"
    [ "$(echo "$libc" | cut -d. -f2)" -ge "$needed" ] || fail "the agent needs glibc 2.$needed, and this machine has $libc"
  fi
  [ "$(id -u)" = 0 ] || fail "run this script as root"
  [ -d /run/systemd/system ] || fail "this machine does not run systemd"
}

install_packages() {
  set --
  names='ip:iproute2 conntrack arping:iputils-arping ps:procps mount'
  command -v apt-get >/dev/null || names='ip:iproute tc:iproute-tc conntrack:conntrack-tools arping:iputils ps:procps-ng mount:util-linux'
  for pair in containerd runc nft:nftables $names modprobe:kmod curl; do
    command -v "${pair%:*}" >/dev/null || set -- "$@" "${pair#*:}"
  done
  [ $# != 0 ] || return 0
  if ! command -v apt-get >/dev/null; then
    command -v dnf >/dev/null || fail "install these, and run the script again: $*"
    echo "Installing $*"
    dnf -qy install "$@" >/dev/null || fail "dnf cannot install $*; on RHEL, first install containerd.io from Docker's repository"
    return
  fi
  echo "Installing $*"
  export DEBIAN_FRONTEND=noninteractive http_proxy="${http_proxy:-$https_proxy}"
  # The lists that the machine has may be enough.
  apt-get -qq update || true
  apt-get -qq -o DPkg::Lock::Timeout=300 install --no-install-recommends ca-certificates "$@" >/dev/null
}

# The node works without the program $1 of the package $2, and $3 says what it then lacks.
install_optional() {
  command -v "$1" >/dev/null && return
  (
    export DEBIAN_FRONTEND=noninteractive http_proxy="${http_proxy:-$https_proxy}"
    command -v apt-get >/dev/null || exec dnf -qy install "$2"
    # wireguard-tools recommends a kernel, and a prepared image may have no lists of packages.
    set -- apt-get -qq -o DPkg::Lock::Timeout=300 install --no-install-recommends "$2"
    "$@" 2>/dev/null || { apt-get -qq update || true; "$@"; }
  ) >/dev/null || echo "Without $2, $3"
}

fetch() {
  code=$(curl -qsS "$@" --connect-timeout 10 --speed-time 30 --cacert "$work/ca" -H "@$work/token" -D "$work/head" -o "$program" \
    -w '%{http_code}' --connect-to "::$endpoint" "https://$server_name/wheelhouse/agent/$architecture") || code=0
}

download() {
  echo "Downloading the agent from $endpoint"
  echo "$ca" >"$work/ca"
  echo "Authorization: Bearer $WHEELHOUSE_NODE_TOKEN" >"$work/token"
  started=$(date +%s)
  while :; do
    fetch
    # curl compares NO_PROXY with the cluster's name, and the agent with the endpoint.
    [ "$code" != 0 ] || [ -z "$no_proxy" ] || fetch --noproxy '*'
    case $code in
      200) break ;;
      401) fail "the token has expired or was revoked; create another" ;;
      0) limit=60 ;;
      429 | 5??) limit=600 ;;
      *) fail "the service answered $code: $(sed -n 's/.*"message": *"\([^"]*\).*/\1/p' "$program")" ;;
    esac
    [ $(($(date +%s) - started)) -lt "$limit" ] || fail "cannot download from $endpoint; behind a proxy, set HTTPS_PROXY"
    sleep 3
  done
  digest=$(sed -n 's/^wheelhouse-sha256: \([0-9a-f]*\).*/\1/Ip' "$work/head")
  echo "$digest  $program" | sha256sum -c --status || fail "the download does not have the SHA-256 $digest"
  chmod 755 "$program"
  "$program" --version || fail "the agent does not run on this machine"
}

main() {
  export PATH="$PATH:/usr/sbin:/sbin" https_proxy="${HTTPS_PROXY:-${https_proxy:-}}" no_proxy="${NO_PROXY:-${no_proxy:-}}"
  for flag; do
    case $flag in --state-dir* | --run-dir*) fail "this script uses the default directories; join by hand for $flag" ;; esac
  done
  check_machine
  install_packages
  install_optional restic restic "this node's volumes get no copies"
  install_optional wg wireguard-tools "this node cannot encrypt pod traffic"
  set -- join "$endpoint" --server-name "$server_name" --ca-cert-hash "$ca_hash" --no-start "$@"
  unit=/etc/systemd/system/wheelhouse-node.service
  if [ -e /lib/systemd/system/wheelhouse-node.service ]; then
    echo "Using the agent of the installed package"
    /usr/bin/wheelhouse-node "$@"
  else
    # Not in /tmp, which may forbid programs.
    work=$(mktemp -d /usr/local/bin/.wheelhouse.XXXXXX)
    trap 'rm -r "$work"' EXIT
    trap 'exit 1' HUP INT TERM
    program=$work/wheelhouse-node
    download
    "$program" "$@"
    mv "$program" /usr/local/bin/
    [ -s $unit ] || /usr/local/bin/wheelhouse-node unit >$unit
  fi
  if [ -n "$https_proxy" ]; then
    mkdir -p $unit.d
    (umask 077 && printf 'HTTPS_PROXY=%s\nNO_PROXY=%s\n' "$https_proxy" "$no_proxy" >$unit.d/proxy.env)
    printf '[Service]\nEnvironmentFile=%s\n' $unit.d/proxy.env >$unit.d/proxy.conf
  fi
  systemctl enable --quiet wheelhouse-node
  systemctl restart wheelhouse-node
  echo "Started the unit wheelhouse-node"
}

# The script itself may be on standard input.
main "$@" </dev/null
