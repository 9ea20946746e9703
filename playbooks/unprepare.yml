# Undoes prereq.yml. Kernel settings stay until the next boot, because other programs may use them.

- name: Restore the firewall
  k3s_firewall:
    state: absent
- name: Remove node names from /etc/hosts
  k3s_hosts:
    state: absent
- name: Restore swap
  swap:
    state: restored
- name: Restore the service for cgroups
  k3s_cgroup_mounts:
    state: restored
- name: Restore the cloud agent
  k3s_cloud_network:
    state: restored
- name: Restore sudo's path
  k3s_sudo_path:
    state: absent
- name: Remove the route to the service network
  k3s_service_route:
    state: absent
- name: Remove the forwarding of IPv6
  k3s_ipv6_forwarding:
    state: absent
- name: Remove settings for the next boot
  file:
    path: "{{ item }}"
    state: absent
  loop:
    - /etc/sysctl.d/90-fleet-k3s.conf
    - /etc/sysctl.d/zz-fleet-k3s-ipv6.conf
    - /etc/sysctl.d/zz-fleet-k3s-kubelet.conf
    - /etc/modules-load.d/fleet-k3s-overlay.conf
    - /etc/modules-load.d/fleet-k3s-br_netfilter.conf
    - /etc/modules-load.d/fleet-k3s-nf_conntrack.conf
    - /etc/multipath/conf.d/fleet-longhorn.conf
    - /etc/local.d/fleet-longhorn.start
