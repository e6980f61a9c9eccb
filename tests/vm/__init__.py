"""Tests of a node in QEMU, for what needs cgroup v2, swap, huge pages, systemd, AppArmor, NFS or a firewall. Run them with `make vm-test`."""
