# shellcheck shell=bash
# Sourced by the scripts that build and run tests, in the repository's root. Installs the pinned programs, puts them on the PATH, and points
# Cargo at the cache. The same settings serve a shell: `. tools/environment.sh`.
#
# With WHEELHOUSE_PROGRAMS=test or `service`, it installs only the programs of that tier.

WHEELHOUSE_CACHE=${WHEELHOUSE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/wheelhouse}
CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$WHEELHOUSE_CACHE/target}
RUSTUP_TOOLCHAIN=$(tools/toolchain)
ROCKSDB_LIB_DIR=$(tools/rocksdb-archive)
case ${WHEELHOUSE_PROGRAMS:-} in
  test | service) PATH=$(tools/provision "$WHEELHOUSE_PROGRAMS"):$PATH ;;
  *) PATH=$(tools/provision):$PATH ;;
esac
# Debian keeps programs that work on files too, such as blkid, off the PATH of other users than root.
PATH=$PATH:/usr/sbin
export WHEELHOUSE_CACHE CARGO_TARGET_DIR RUSTUP_TOOLCHAIN ROCKSDB_LIB_DIR ROCKSDB_STATIC=1 PATH
# Property tests that name no seed would otherwise take a random one.
export PROPTEST_RNG_SEED=${PROPTEST_RNG_SEED:-1}
