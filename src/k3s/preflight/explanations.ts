/** The documentation of one check, for `fleet explain` and the reference page. */
export interface Explanation {
  /** The condition that the check detects, and its severity. */
  readonly seen: string;
  readonly why: string;
  readonly fix: string;
}

/** Every check of `fleet check`, in the order of the reference page. */
export const explanations = {
  access: {
    seen: 'fleet cannot log in to the host, or cannot become root there. The finding contains the code of the error.',
    why: 'fleet does everything as root over SSH.',
    fix: 'Follow the advice of the error. Log in by hand as the same user and run `sudo -v`.',
  },
  system: {
    seen: 'ID and ID_LIKE in /etc/os-release match no known OS family (Debian, Red Hat, SUSE, Arch, Alpine). A warning, only on hosts without k3s.',
    why: 'fleet uses the package manager and the init system that it finds, but does not know the names of the packages of such a system.',
    fix: 'Read `fleet plan` before `fleet up`. Make sure that the kernel has overlay, br_netfilter, nf_conntrack and vxlan.',
  },
  architecture: {
    seen: '`uname -m` is none of x86_64, aarch64 and armv7.',
    why: 'k3s is published only for these three. A 64-bit machine may be running a 32-bit system (i686), and a Pi Zero is armv6.',
    fix: 'Install a 64-bit system, or remove the host from the inventory.',
  },
  init: {
    seen: 'The host runs neither systemd nor OpenRC.',
    why: 'One of them must start k3s at boot, and again if it exits.',
    fix: 'Boot the host with one of them. In WSL: write `[boot]` and `systemd=true` to /etc/wsl.conf, then run `wsl --shutdown`.',
  },
  'read-only-system': {
    seen: '/usr is read-only (MicroOS, SLE Micro, Fedora CoreOS, Flatcar). A warning, only on hosts without k3s.',
    why: 'fleet cannot install packages into the running system. `fleet up` stops if a package such as k3s-selinux is missing.',
    fix: 'Install the package with `transactional-update pkg install` or `rpm-ostree install`, and reboot. On SUSE you can instead put k3s-selinux into `airgap_dir` and set `allow_reboot: true`: then fleet installs it and reboots.',
  },
  'node-name': {
    seen: 'Two hosts would have the same node name: from their host names, from `hostname` in the inventory, or from `node-name` in their k3s configuration. Or Kubernetes does not accept a name: it allows only letters, digits, `-` and `.`. Or a host that has joined would register under another name.',
    why: 'k3s refuses the second one ("Node password rejected, duplicate hostname"), or it replaces the first one. A node with an invalid name never registers. A second Node leaves pods and local volumes on the first.',
    fix: 'Set `hostname: "{{ inventory_hostname }}"`, and `fleet up` renames hosts that have not joined yet. Or use `hostnamectl set-hostname`, or set `node-name`. fleet keeps the Node name of a renamed host, unless `node-name` has another one.',
  },
  override: {
    seen: 'A systemd drop-in, another unit, an environment file or a file in config.yaml.d overrides the inventory. An error if it would undo a change of flags, variables or version, or if it is a drop-in beside the unit that k3s has not started with yet. Files in config.yaml.d are always a warning.',
    why: 'k3s runs with the settings of that file, whatever fleet writes.',
    fix: 'Move the settings that you need to the inventory, and remove them from the file. fleet does not edit it.',
  },
  'binary-path': {
    seen: 'The service starts k3s from another directory, and /usr/local/bin/k3s is missing.',
    why: 'fleet uses /usr/local/bin/k3s to query the API, to save snapshots and to roll back.',
    fix: 'Copy the binary to /usr/local/bin/k3s with `cp -p`, and run `fleet up`. The old binary and its scripts can be deleted afterwards.',
  },
  'machine-id': {
    seen: 'Two hosts have the same /etc/machine-id.',
    why: 'They are clones. DHCP servers may give them the same address, and logs, storage and monitoring confuse them.',
    fix: 'On all but one run `rm /etc/machine-id && systemd-machine-id-setup`, then reboot.',
  },
  'product-uuid': {
    seen: 'Two machines have the same firmware UUID. A warning; containers are not compared.',
    why: 'Storage and cloud drivers identify machines by it.',
    fix: 'Let the hypervisor give each virtual machine its own UUID.',
  },
  mac: {
    seen: 'The network cards of the default routes of two hosts have the same MAC address.',
    why: 'Switches send packets to whichever host they heard last, so connections stall at random.',
    fix: 'Give each virtual machine a network card with its own address.',
  },
  clock: {
    seen: 'The clock is more than 2 s away from the time that most clocks agree on, after allowing for the round-trip time. In a tie, the clock of the machine that runs fleet decides.',
    why: 'Certificates are not yet valid or have expired, tokens are refused, and etcd leases end early.',
    fix: 'Set `time_sync: true`: `fleet up` then lets a time service set the clock, and waits until it is right. Or install one yourself (chrony or systemd-timesyncd), or set the clock once with `date -s`.',
  },
  'time-sync': {
    seen: 'No time service runs. A warning; not for containers and WSL, whose clock the host sets.',
    why: 'The clocks agree today and drift apart later.',
    fix: 'Set `time_sync: true`, or start chrony or systemd-timesyncd.',
  },
  'cgroup-memory': {
    seen: 'The kernel has no cgroup controller `memory`.',
    why: 'k3s does not start without it. The firmware of Raspberry Pis turns it off.',
    fix: 'On a Raspberry Pi set `allow_reboot: true`: `fleet up` then edits cmdline.txt and reboots. Elsewhere add `cgroup_enable=cpuset cgroup_memory=1 cgroup_enable=memory` to the kernel command line and reboot.',
  },
  cgroups: {
    seen: 'No cgroups are mounted, or the controller `pids` is missing, or with cgroup v2 `cpu` or `cpuset`. Not checked on servers with `disable-agent`.',
    why: 'k3s exits on startup. A new Alpine mounts no cgroups until its service `cgroups` starts, and containers get only the controllers that their host delegates.',
    fix: '`fleet up` starts and enables the service of Alpine. Remove the controller from `cgroup_disable` on the kernel command line, or boot a kernel that has it. For a container, delegate it on the host.',
  },
  selinux: {
    seen: 'SELinux is enforcing, and k3s has no policy for the system (a warning), or the policy is missing and /usr is read-only (an error), or the data directory, `root-dir` of the kubelet or `default-local-storage-path` is moved by a setting or a symlink (a warning). Also warnings: the policy is installed but not loaded, a file of fleet or k3s has a wrong label, or k3s runs in another domain than container_runtime_t.',
    why: 'The policy exists only as an RPM package, and labels only the default directories. SELinux denies containers access to files with other labels. The package installs even if its module fails to load. With a wrong label on its binary, k3s fails at its next start.',
    fix: '`fleet up` loads the policy, restores the labels and restarts k3s. On a read-only system, install k3s-selinux with the command in the finding. For another disk, mount it at /var/lib/rancher, or run `semanage fcontext -a -e /var/lib/rancher/k3s DIRECTORY` and `restorecon -R DIRECTORY`.',
  },
  fapolicyd: {
    seen: 'fapolicyd runs or is enabled, and its rules deny untrusted programs in the data directory (an error), or in the directory of the kubelet, /run/k3s or /opt/cni (a warning). Also a warning if a rule that fleet cannot evaluate may allow them.',
    why: 'k3s unpacks its programs into the data directory, and fapolicyd trusts only those of packages. k3s exits with "operation not permitted". The STIG profile of RHEL enables fapolicyd.',
    fix: 'Write `allow perm=any all : dir=DIRECTORY/` for each directory to /etc/fapolicyd/rules.d/25-k3s.rules, and run `systemctl restart fapolicyd`. fleet does not change these rules.',
  },
  'cgroup-v1': {
    seen: 'The host has cgroup v1, and the desired version is v1.35 or newer.',
    why: 'In these versions the kubelet exits immediately on cgroup v1, which Kubernetes will drop altogether. An upgrade would stop at its first node.',
    fix: 'Use a system with cgroup v2 (Debian 11, Ubuntu 22.04, RHEL 9 and newer), or boot with `systemd.unified_cgroup_hierarchy=1` (OpenRC: `rc_cgroup_mode="unified"` in /etc/rc.conf). Until then, `kubelet-arg: ["fail-cgroupv1=false"]` in `server_config_yaml` and `agent_config_yaml` lets the kubelet start.',
  },
  kernel: {
    seen: 'kube-proxy is configured for nftables (`proxy-mode=nftables`), and the kernel is older than 5.13. Or the kernel lacks the module for `flannel-backend: wireguard-native` or `proxy-mode=ipvs` (a warning).',
    why: 'kube-proxy or flannel exits on startup, and k3s with it.',
    fix: 'Install a newer kernel or its extra modules, or remove the setting.',
  },
  memory: {
    seen: 'The host has less than 512 MiB of memory (an error), or a server has less than 2 GiB (a warning). The part that firmware and graphics reserve is allowed for.',
    why: 'The kernel kills k3s, or etcd becomes too slow to keep its leader.',
    fix: 'Add memory, or make the host an agent.',
  },
  disk: {
    seen: 'Less than 2 GiB (an error) or 10 GiB (a warning) are free in the k3s data directory.',
    why: 'Images and etcd need space, and the kubelet evicts pods when the disk is nearly full.',
    fix: 'Free some space, or set `k3s_server_location` to a directory on another disk. With SELinux, mount that disk at /var/lib/rancher instead.',
  },
  reboot: {
    seen: 'A reboot is pending, or the modules of the running kernel have been removed. A warning.',
    why: 'br_netfilter and vxlan can no longer be loaded.',
    fix: 'Reboot the host.',
  },
  iptables: {
    seen: 'iptables is version 1.8.0 to 1.8.4 in nf_tables mode. A warning, on hosts without k3s and on those that set `prefer-bundled-bin: false`.',
    why: 'These versions add the same rules again and again until the node becomes unusable. See https://docs.k3s.io/known-issues#iptables.',
    fix: 'Nothing, unless you set `prefer-bundled-bin: false`: fleet makes k3s use its own iptables. To use the iptables of the host, install 1.8.5 or newer.',
  },
  port: {
    seen: 'Another program listens on a TCP or UDP port that k3s needs, and k3s does not run. Leftovers of a stopped k3s (pods, network devices) are ignored.',
    why: 'k3s exits when it starts, or the pod network does not come up (for example because of another VXLAN on 8472).',
    fix: 'Stop the program or move it to another port. `ss -ltnp` and `ss -lunp` show which one it is.',
  },
  'port-takeover': {
    seen: 'A program listens on 80 or 443 while Traefik and ServiceLB are on, or on a port in the range of NodePort Services. A warning, only on hosts without k3s.',
    why: 'Kubernetes redirects such ports with firewall rules on every node. The program continues to listen and reports no error, but its clients reach the cluster.',
    fix: 'Set `disable: [traefik]` or `disable: [servicelb]` in `server_config_yaml`, or move the program to other ports. For NodePorts, set `service-node-port-range`.',
  },
  interface: {
    seen: '`flannel-iface` names a network interface that the host does not have, or that has no address. Or the interface has several IPv4 addresses, and `node-ip` is not set.',
    why: 'k3s takes the address of the node from that interface, and exits if it cannot.',
    fix: 'Name one of the interfaces that the finding lists, in `host_vars` if the hosts differ. Without the setting, fleet chooses the interface that reaches the other nodes.',
  },
  address: {
    seen: '`node-ip`, `bind-address` or an argument of a component names an IP address that is on no interface of the host.',
    why: 'k3s cannot listen on it, and the node cannot reach its own API.',
    fix: 'Use one of the addresses that the finding lists. A public address that a router or cloud translates (NAT) belongs in `node-external-ip`.',
  },
  file: {
    seen: 'A setting names a file, directory, socket or group that the host does not have: an audit policy, a kubelet configuration, a token file, a certificate, the socket of a container runtime. Files that k3s or fleet create are not reported. A warning if k3s starts without it.',
    why: 'k3s exits or waits when it cannot read the file. Other settings have no effect without it.',
    fix: 'Create it before `fleet up`, for example with a `copy` task in a playbook for `fleet play`. Or correct the setting.',
  },
  program: {
    seen: 'A setting needs a program that is not in the PATH of the k3s service: the runtime of `default-runtime`, `tailscale` for `vpn-auth`, the helper of a `snapshotter`.',
    why: 'k3s exits when it starts.',
    fix: 'Install the program, or set the option only for the hosts that have it.',
  },
  mount: {
    seen: 'The data directory of k3s or /usr/local/bin is on a file system that is mounted `noexec`, or a directory that k3s writes to is on a read-only one.',
    why: 'k3s unpacks its programs to its data directory and runs them from there. Hardening guides mount /var with `noexec`.',
    fix: 'Remount the file system without the option and change /etc/fstab, or set `k3s_server_location` to a directory on another one (with SELinux, see `selinux`).',
  },
  'kernel-parameters': {
    seen: 'The kubelet needs other values of `vm.overcommit_memory`, `vm.panic_on_oom`, `kernel.panic`, `kernel.panic_on_oops` or `kernel.keys.root_max*`, and may not set them: because of `protect-kernel-defaults`, or because /proc/sys is read-only.',
    why: 'The kubelet exits ("invalid kernel flag"), and k3s with it.',
    fix: 'On a machine, nothing: `fleet up` sets them. A container shares them with its host, so set them there.',
  },
  kmsg: {
    seen: '/dev/kmsg is missing or cannot be opened, as in LXC containers. Not reported if a drop-in of the k3s unit creates it.',
    why: 'The kubelet reads the OOM kills of the kernel from it, and exits without it.',
    fix: 'Pass the device into the container, or write `L /dev/kmsg - - - - /dev/console` to /etc/tmpfiles.d/kmsg.conf and run `systemd-tmpfiles --create`.',
  },
  'other-kubernetes': {
    seen: 'There are files of kubeadm, RKE2, k0s or MicroK8s.',
    why: 'Two Kubernetes distributions on one host compete for ports, containers, iptables rules and network plugins.',
    fix: 'Uninstall it with its own tool, or remove the host from the inventory.',
  },
  'other-cluster': {
    seen: 'The installed k3s agent uses a server address that is not in the inventory, and does not have the CA of the servers that were checked. A warning.',
    why: '`fleet up` would move the node from that cluster to this one.',
    fix: 'Nothing, if the address is that of a removed server or a former `api_endpoint`. Otherwise take the host out of this inventory, or run `fleet remove HOST` with the inventory of the other cluster first.',
  },
  'moved-server': {
    seen: 'A server with embedded etcd no longer has the address of its etcd member, for example a new one from DHCP after a reboot.',
    why: 'k3s compares the two on startup and hangs if they differ. Agents, and servers without etcd, take a new address by themselves.',
    fix: 'With three or more servers run `fleet remove HOST` and then `fleet up`: it joins again. A single server takes its new address with `k3s server --cluster-reset`, then `timeout 120 k3s server --disable-network-policy`, while its service is stopped. Reserve the addresses of servers in DHCP.',
  },
  'default-route': {
    seen: 'The host has no default route. A warning, only on hosts without k3s.',
    why: 'k3s uses the address of the default route as its own, and exits if there is none.',
    fix: 'Set `node_ip` and `flannel_iface` for the host. If it has only one address, fleet does this itself.',
  },
  'kernel-modules': {
    seen: 'The running kernel or the kernel of the next boot lacks br_netfilter (on a Raspberry Pi with Ubuntu: vxlan). An error if fleet cannot get the module for the running kernel.',
    why: 'Without br_netfilter, pods cannot reach Services on their own node. RHEL 10 has it in kernel-modules-extra, which cloud images lack, and a new minor release takes older kernels out of the repositories of Rocky and Alma.',
    fix: '`fleet up` installs the package, except with `airgap_dir`. If it is gone for the running kernel, set `allow_reboot: true`: a host without k3s then gets the newest kernel.',
  },
  'basic-programs': {
    seen: 'The host lacks a program that fleet runs on nodes. An error also on a running node; a warning for `ip`.',
    why: 'fleet works with shell scripts. Without one of their programs, a query would miss a change, or a run would stop halfway.',
    fix: 'Install the package that the finding names. docs/machines.md lists the programs.',
  },
  'service-route': {
    seen: 'No route of the host covers a service network, usually because it has no default route of that IP family. A warning.',
    why: 'The kernel looks for a route before kube-proxy rewrites the address of a Service. Without one, programs on the host and pods on its network get "Network is unreachable", and so does the API server when it calls a webhook.',
    fix: '`fleet up` adds a route that outlasts reboots, and `fleet reset` removes it. The network must be in the inventory (`service_cidr`) unless it is the default.',
  },
  dns: {
    seen: '/etc/resolv.conf names no DNS server, or one on a loopback or link-local address, and systemd-resolved has none that k3s could use instead. A warning.',
    why: 'CoreDNS forwards the names that it does not know to the DNS servers of its node. Pods cannot reach such a server, so k3s falls back to 8.8.8.8, which does not know internal names.',
    fix: 'Add a DNS server to the file. If the host runs a local resolver, set `resolv-conf` to a file that names an address which pods can reach.',
  },
  'name-server': {
    seen: 'A DNS server in /etc/resolv.conf did not answer three queries, or refused them. A warning.',
    why: 'Images are fetched by name, and pods use these servers too: each lookup takes seconds or fails.',
    fix: 'Correct /etc/resolv.conf (through DHCP, netplan or NetworkManager), or open port 53/udp.',
  },
  name: {
    seen: 'The host cannot resolve the name of a server or of `api_endpoint`, or resolves it to its own loopback address.',
    why: 'It joins the cluster through that name.',
    fix: 'Repair its name resolution, set `hosts_entries: true`, or use addresses in the inventory.',
  },
  proxy: {
    seen: 'k3s uses a proxy, and NO_PROXY lacks the networks of the pods, the services or the nodes. The proxy comes from `extra_service_envs`, from `extra_install_envs`, or from the environment of the host, which the install script copies.',
    why: 'Requests inside of the cluster go to the proxy, which cannot reach it: webhooks, `kubectl logs` and joining nodes hang.',
    fix: 'Set NO_PROXY in `extra_service_envs`. The finding contains the complete value.',
  },
  networks: {
    seen: "The network for pods (`cluster-cidr`) or for services (`service-cidr`) has no room for all nodes, overlaps the other one, or contains the host's address, its gateway, its DNS server, or a network that it has a route to. An error if a new cluster would not work, else a warning.",
    why: 'Each node gets a pod subnet, allocated from the start of the network. A host whose address is in such a subnet is cut off from the others. Pods cannot reach other machines with an address in the network. A node without a subnet runs no pods.',
    fix: 'Set `cluster_cidr` or `service_cidr` to a network that nothing else uses, before the cluster is created. It cannot be changed later.',
  },
  ipv6: {
    seen: 'The cluster has IPv6 networks, and the host has IPv6 switched off: in the kernel (`ipv6.disable=1`), on all of its own interfaces, or for new ones (`net.ipv6.conf.default.disable_ipv6=1`, which `all` also sets).',
    why: 'k3s adds interfaces with addresses in these networks. If that fails, it exits a few seconds after startup ("flannel exited … permission denied").',
    fix: 'For new interfaces nothing: `fleet up` switches IPv6 on. Otherwise remove the setting from the kernel command line or from the files in /etc/sysctl.d, give the host an IPv6 address, and reboot.',
  },
  'api-vip': {
    seen: 'The servers cannot share the address in `api_vip`: another machine has it, it is the address of a node, it is in the pod or service network, a server has no network that it belongs to, or the k3s of a server serves its API only at another address (`bind-address`). Or a server has neither keepalived nor a way to install it.',
    why: 'The virtual IP moves to a running server, whose network card then answers for it. That works only in a network that all servers are directly connected to, and for an address that nobody else uses.',
    fix: 'Choose a free address in the network of the servers, outside the DHCP range. Many clouds ignore addresses that they have not assigned: use their load balancer there, and `api_endpoint`.',
  },
  mtu: {
    seen: 'The MTU of the network card is below 1330 (an error), or higher than that of other nodes (a warning).',
    why: 'flannel needs 50 to 80 bytes of each packet, and IPv6 at least 1280. If nodes differ, large packets between them are lost: connections open, and then hang.',
    fix: 'Set the same MTU on all nodes of a network.',
  },
  'path-mtu': {
    seen: 'Packets as large as the network card sends do not reach a server, although small ones do (an error); or a router reports a smaller path MTU (a warning). The finding says whether `ping` or a datagram was used.',
    why: 'A tunnel, a VPN or a switch in between has a smaller MTU: TLS handshakes and image pulls hang although all ports are open.',
    fix: 'Give the network cards of all nodes the MTU of the path, or let ICMP "fragmentation needed" through. `ping -M do -s 1372 ADDRESS` sends packets of 1400 bytes.',
  },
  'api-endpoint': {
    seen: 'A server runs, but an agent cannot connect to `api_endpoint`.',
    why: 'The agent would retry forever, and its service would hang while it starts.',
    fix: 'Check `api_endpoint`, the load balancer that it names, and the firewalls in between (`manage_firewall: check`).',
  },
  'tcp-port': {
    seen: 'A port of another node does not answer, or a firewall rejects the connection: 6443 and 10250, 2379 and 2380 between servers, 5001 with the embedded registry. A port that is only unused refuses the connection at once and is not reported.',
    why: 'Nodes do not join, etcd finds no quorum, and `kubectl logs` and metrics hang.',
    fix: 'Set `manage_firewall: true` for the firewalls of the nodes. Open security groups and routers by hand.',
  },
  'udp-port': {
    seen: 'Port 8472 (VXLAN), or 51820 and 51821 (WireGuard), of another node does not answer. A warning, because UDP gives no certain answer.',
    why: 'Pods on different nodes cannot reach each other or the cluster DNS, although all nodes are Ready.',
    fix: 'Set `manage_firewall: true` for the firewalls of the nodes. Open security groups and routers by hand.',
  },
  'chart-needs': {
    seen: 'MetalLB has addresses in `charts` that belong to a host or its gateway (an error), or that are outside the subnets of the nodes (a warning). Or Longhorn is in `charts`, and the kernel has no `iscsi_tcp` or the system is 32-bit ARM; or Rancher, or MetalLB before 0.16 with BGP, does not work with the desired Kubernetes version. These are errors; ARM and BGP are warnings where the cluster may work already.',
    why: 'MetalLB answers for each of its addresses: two machines with one address cut each other off, and addresses of another network are reachable only with a route. Longhorn mounts its volumes by iSCSI.',
    fix: 'Set `addresses` to a free range in the network of the nodes, outside the DHCP range. For Longhorn install a kernel with iSCSI, such as linux-modules-extra on Ubuntu, and a 64-bit system. For Rancher and MetalLB set a newer `version`.',
  },
  outside: {
    seen: 'The machine that runs fleet cannot reach `artifact_url` or `k3s_install_url`; or, with `binary_source: node`, a node cannot reach `artifact_url`.',
    why: 'k3s is downloaded from there.',
    fix: 'Allow the connection, set a proxy (HTTPS_PROXY here, `extra_service_envs` for nodes), set `artifact_url` to a mirror, or use `airgap_dir`.',
  },
} as const satisfies Readonly<Record<string, Explanation>>;
