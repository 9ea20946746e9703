# Functions that imitate the containers of a stopped k3s: real processes, with the files that containerd 2.3 leaves.
bundles=/run/k3s/containerd/io.containerd.runtime.v2.task/k8s.io
root=/srv/k3s/agent/containerd
cgroups=/sys/fs/cgroup; [ -e $cgroups/cgroup.procs ] || cgroups=$cgroups/pids

# container ID METADATA SCRIPT. The script can call `note TEXT`, and ends with `idle`.
container() {
  bundle=$bundles/$1 io=/run/k3s/containerd/io.containerd.grpc.v1.cri/containers/$1/io/1
  mkdir -p "$bundle" "$io" "$cgroups/$1" $root/io.containerd.metadata.v1.bolt
  echo '{"annotations":{"io.kubernetes.cri.container-type":"container"}}' > "$bundle/config.json"
  ln -s "$root/io.containerd.runtime.v2.task/k8s.io/$1" "$bundle/work"
  : > "$bundle/runtime"
  # The second copy is in a free page, and partly overwritten.
  printf '\000\001key\n\022\377%s\000\000%.90s\000' "$2" "$2" >> $root/io.containerd.metadata.v1.bolt/meta.db
  mkfifo "$io/$1-stdout"
  # A background job would ignore SIGINT. So the process ends its parent when it is ready.
  sh -c 'setsid sh -c "$0"; :' "echo \$\$ > $cgroups/$1/cgroup.procs; printf \$\$ > $bundle/init.pid
note() { echo \"\$*\" >> /srv/notes; }
idle() { kill \$PPID; while :; do sleep 0.1; done; }
$3" < /dev/null 1<> "$io/$1-stdout" 2> /dev/null || true
}

# mount_nfs PATH. The nodes have neither NFS nor FUSE, so this is a tmpfs, for which awk sees another type.
mount_nfs() {
  mkdir -p "$1"; mount -t tmpfs server:/export "$1"
  cat > /usr/local/bin/awk <<'END'
#!/bin/sh
[ "$2" = /proc/self/mounts ] || exec /usr/bin/awk "$@"
sed '/^server:/s/ tmpfs / nfs4 /' "$2" | /usr/bin/awk "$1"
END
  chmod +x /usr/local/bin/awk
}
