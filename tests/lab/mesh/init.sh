#!/bin/sh
# The guest's first process, which becomes its engine. ADDRESS and REGISTRY come from the kernel's command line.
set -eu
export PATH=/usr/sbin:/usr/bin GOGC=400

mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t tmpfs tmpfs /run
mountpoint -q /dev || mount -t devtmpfs devtmpfs /dev
mount --make-rshared /
modprobe --all ipv6 overlay br_netfilter veth vxlan ip_vs ip_vs_rr xt_ipvs

# This kernel's nftables has no IPv4.
ln -sf xtables-legacy-multi /usr/sbin/iptables
ln -sf xtables-legacy-multi /usr/sbin/ip6tables
echo 'root:x:0:0::/root:/bin/sh' >/etc/passwd
echo 'root:x:0:' >/etc/group
echo '127.0.0.1 localhost' >/etc/hosts
echo 'nameserver 127.0.0.1' >/etc/resolv.conf

hostname guest
busybox ip link set lo up
busybox ip link set eth0 up
busybox ip address add "$ADDRESS/24" dev eth0

# On a busy machine, dockerd would not wait long enough for a containerd that it starts itself.
socket=/run/containerd/containerd.sock
containerd --log-level warn &
while [ ! -S $socket ]; do sleep 0.5; done
exec tini-static -- dockerd --raw-logs --log-level warn --containerd $socket --host "tcp://$ADDRESS:2375" --tls=false \
    --insecure-registry "$REGISTRY" --dns 127.0.0.1 --ip6tables=false --seccomp-profile unconfined
