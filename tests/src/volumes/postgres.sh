#!/bin/sh
# A pod's script. With a SCALE, it serves a database of 15 MiB for each unit, and runs pgbench unless /tmp/idle exists.
# Without one, it recovers that database, checks its pages, indexes and balances, and prints the number of its transactions.
set -e

start() {
  rm -f "$PGDATA/postmaster.pid"
  # With so short a log, it checkpoints every few seconds under load.
  pg_ctl --wait --timeout 300 --log /tmp/log -o '-c listen_addresses= -k /tmp -c max_wal_size=64MB -c min_wal_size=32MB' start || {
    cat /tmp/log
    exit 1
  }
}

if [ -z "${SCALE:-}" ]; then
  start
  pg_amcheck --heapallindexed --parent-check
  # Each transaction adds one amount to an account, a teller, a branch and the history.
  totals=$(psql -Atc 'select sum(abalance) from pgbench_accounts union select sum(tbalance) from pgbench_tellers
    union select sum(bbalance) from pgbench_branches union select coalesce(sum(delta), 0) from pgbench_history')
  [ "$(echo "$totals" | wc -l)" = 1 ] || { echo "the balances differ: $totals" && exit 1; }
  exec psql -Atc 'select count(*) from pgbench_history'
fi

if [ -d "$PGDATA" ]; then
  start
else
  initdb --no-sync --locale C
  start
  pgbench --initialize --quiet --scale "$SCALE"
  psql -c 'create extension amcheck'
fi
touch /tmp/ready
while :; do
  if [ -f /tmp/idle ]; then sleep 0.1; else pgbench --no-vacuum --client 4 --time 2 >/dev/null || true; fi
done
