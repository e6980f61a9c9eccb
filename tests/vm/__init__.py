"""Tests of a node in QEMU, for what needs cgroup v2, swap, huge pages or systemd. Run them with `make vm-test`."""
