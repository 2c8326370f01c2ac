#!/bin/sh
# Prints one line of counters every few seconds, for $1 seconds, and never after the Unix time $2.
# As process 1, it would ignore these.
trap exit TERM HUP INT
roots=/cgroup/
[ -e /cgroup/cgroup.controllers ] || roots="/cgroup/cpu/ /cgroup/cpuacct/ /cgroup/memory/"
id=$(printf '%064d' 0 | sed 's/0/[0-9a-f]/g')
booted() { cut -d. -f1 /proc/uptime; }
disk() { stat -f -c %S,%b,%f,%a,%c,%d "$1" 2>/dev/null; }
end=$(($(booted) + $1))
pause=1
while [ "$(booted)" -lt "$end" ] && [ "$(date +%s)" -lt "$2" ]; do
    # shellcheck disable=SC2086
    folders=$(find $roots -maxdepth 6 -type d \( -name "$id" -o -name "docker-$id.scope" \) -prune 2>/dev/null)
    # The root is on the disk of the images. The host name is on that of Docker's data: logs, volumes and Raft.
    echo "$folders" | awk -v disk="$(disk /)" -v data="$(disk /etc/hostname)" '
        function stamp(scope,    line) {
            getline line <"/proc/uptime"
            close("/proc/uptime")
            gsub(/ .*|\./, "", line)
            printf " %s/uptime=%s", scope, line
        }
        function show(scope, folder, file, wanted,    path, line, word, count) {
            path = folder "/" file
            while ((getline line <path) > 0) {
                count = split(line, word, /:? +/)
                if (file == "cpuacct.usage" || word[1] == "usage_usec") stamp(scope)
                if (count == 1) printf " %s/%s=%s", scope, file, line
                else if (word[1] ~ wanted) printf " %s/%s=%s", scope, word[1], word[2]
            }
            close(path)
        }
        BEGIN {
            printf "sample node/disk=%s node/data=%s", disk, data
            stamp("node")
            getline <"/proc/stat"
            printf " node/cpu=%s,%s,%s,%s,%s,%s,%s,%s", $2, $3, $4, $5, $6, $7, $8, $9
            show("node", "/proc", "meminfo", "^Mem(Total|Available)$")
        }
        NF {
            container = $0
            sub(/.*[-\/]/, "", container)
            split("cpu.stat cpuacct.usage memory.current memory.usage_in_bytes memory.stat", files)
            for (at = 1; at <= 5; at++)
                show(substr(container, 1, 12), $0, files[at], "^(usage_usec|nr_periods|nr_throttled|(total_)?(in)?active_file)$")
        }
        END { print " end" }' || exit
    sleep $pause &
    wait
    pause=4
done
