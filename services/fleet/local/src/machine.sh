#!/bin/sh
# The first process of a machine. It has namespaces of its own for processes, mounts, host name and network, gives the machine what is its own, and keeps the
# node's agent running; with it ends everything on the machine.
#
#   machine.sh FOLDER NAME PROGRAM ARGUMENT...
set -eu
folder=$1 name=$2
shift 2

# As those outside see this process: below, /proc shows the machine's own.
read -r pid _ < /proc/self/stat
echo "$pid" > "$folder/pid"

hostname "$name" || true
names=$(readlink -f /etc/resolv.conf)
# Volumes that pods share with one another need it; nothing of it reaches the outside.
mount --make-rshared /
mount -t proc proc /proc
mount -t tmpfs -o mode=755 tmpfs /run
mkdir -p /run/netns /run/lock "$(dirname "$names")"
[ -e "$names" ] || : > "$names"
mount --bind "$folder/resolv.conf" "$names"
[ ! -e /etc/machine-id ] || mount --bind "$folder/machine-id" /etc/machine-id
# Log collectors mount /var/log and expect this node's pods there.
mkdir -p "$folder/var-log/pods" "$folder/logs"
mount --bind "$folder/var-log" /var/log
mount --bind "$folder/logs" /var/log/pods
# CSI drivers and device plugins mount /var/lib/kubelet and expect this node's directory there.
if mkdir -p "$folder/kubelet" /var/lib/kubelet; then
  if [ -d "$folder/state/kubelet" ] && [ ! -L "$folder/state/kubelet" ]; then
    # The machine joined with an older build. No pod runs yet, so the directory can move.
    mv -T "$folder/state/kubelet" "$folder/kubelet"
  fi
  [ ! -e "$folder/state/node.json" ] || ln -sfT /var/lib/kubelet "$folder/state/kubelet"
  mount --bind "$folder/kubelet" /var/lib/kubelet
  # A peer group of its own, or every volume would also be mounted in the machine's folder.
  mount --make-private /var/lib/kubelet
  mount --make-shared /var/lib/kubelet
  set -- "$@" --kubelet-dir /var/lib/kubelet
fi

while :; do
  "$@" || true
  sleep 2
done
