#cloud-config
packages: [containerd, runc, nftables, iproute2, conntrack, iputils-arping, restic]
runcmd:
- [curl, -fsSLo, /usr/local/bin/wheelhouse-node, BINARY_URL]
- [chmod, "0755", /usr/local/bin/wheelhouse-node]
- [wheelhouse-node, join, ENDPOINT, --server-name, SERVER_NAME, --token, TOKEN, --ca-cert-hash, CA_CERT_HASH, --always-tunnel, --no-start]
- [sh, -c, "wheelhouse-node unit > /etc/systemd/system/wheelhouse-node.service"]
- [systemctl, enable, --now, wheelhouse-node]
