# The requirements of k3s on a host. See https://docs.k3s.io/installation/requirements

- name: Package lists
  package_lists:
    wanted: "{{ lookup('setting', 'system_upgrade') | bool }}"
- name: Newest packages
  system_upgrade:
    wanted: "{{ lookup('setting', 'system_upgrade') | bool }}"
    reboot_timeout: "{{ lookup('setting', 'reboot_timeout') }}"
- name: Host name
  k3s_host_name:
    name: "{{ hostname | default('') }}"
- name: Names of all nodes in /etc/hosts
  k3s_hosts:
- name: Time zone
  k3s_time_zone:
    name: "{{ timezone | default('') }}"
- name: Clock
  k3s_time_sync:
    wanted: "{{ lookup('setting', 'time_sync') | bool }}"
- name: Mounts of cgroups
  k3s_cgroup_mounts:
- name: Memory cgroups
  k3s_cgroups:
    allow_reboot: "{{ lookup('setting', 'allow_reboot') }}"
    reboot_timeout: "{{ lookup('setting', 'reboot_timeout') }}"
- name: Swap
  swap:
    state: "{{ 'restored' if lookup('setting', 'swap') in ['keep', 'limited'] or lookup('setting', 'swap') | bool else 'off' }}"
- name: Swap for pods
  k3s_kubelet_swap:
  register: swap_settings
- name: Packages with kernel modules
  k3s_kernel_packages:
    allow_reboot: "{{ lookup('setting', 'allow_reboot') }}"
    reboot_timeout: "{{ lookup('setting', 'reboot_timeout') }}"
- name: Kernel modules
  kernel_module:
    name: "{{ item }}"
    state: present
    persistent: present
    load_file: "/etc/modules-load.d/fleet-k3s-{{ item }}.conf"
  loop: [overlay, br_netfilter, nf_conntrack]
- name: Forwarding
  sysctl:
    name: "{{ item }}"
    value: "1"
    sysctl_file: /etc/sysctl.d/90-fleet-k3s.conf
    if_present: true
  loop:
    - net.ipv4.ip_forward
    - net.bridge.bridge-nf-call-iptables
- name: Forwarding of IPv6
  k3s_ipv6_forwarding:
# Older releases of fleet set these for every cluster. k3s sets the second one itself where it needs it.
- name: Remove earlier settings for IPv6
  sysctl:
    name: "{{ item }}"
    state: absent
    sysctl_file: /etc/sysctl.d/90-fleet-k3s.conf
  loop:
    - net.ipv6.conf.all.forwarding
    - net.bridge.bridge-nf-call-ip6tables
- name: IPv6 for the cluster's networks
  k3s_ipv6:
- name: Route to the service network
  k3s_service_route:
- name: Kernel parameters for protect-kernel-defaults
  k3s_kubelet_kernel:
- name: AppArmor parser
  k3s_apparmor:
- name: SELinux policy of k3s
  k3s_selinux:
    repo_url: "{{ selinux_repo_url | default(omit) }}"
    repo_key: "{{ selinux_repo_key | default(omit) }}"
- name: SELinux policy of k3s from airgap_dir
  k3s_airgap_selinux:
    allow_reboot: "{{ lookup('setting', 'allow_reboot') }}"
    reboot_timeout: "{{ lookup('setting', 'reboot_timeout') }}"
  when: airgap_dir | default('', true) | string | length > 0
- name: Programs for the volumes of Longhorn
  k3s_longhorn:
- name: Path of k3s for sudo
  k3s_sudo_path:
- name: Keep cloud agents from changing routes
  k3s_cloud_network:
- name: keepalived for api_vip
  k3s_keepalived:
- name: Firewall
  k3s_firewall:
    api_clients: "{{ lookup('setting', 'firewall_api_clients') }}"
