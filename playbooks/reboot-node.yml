# Reboots one node: its pods move to other nodes first, as before an upgrade, and it is uncordoned once it is ready. The variable
# `drain` can switch that off. With `reboot_if_needed` only hosts with a pending reboot are rebooted.

- name: Look for a pending reboot
  reboot_needed:
  register: pending_reboot
- name: Reboot safely
  when: pending_reboot.needed or not lookup('input', 'reboot_if_needed')
  block:
    - name: Check the space for a start
      k3s_restartable:
    - name: Keep the node name
      k3s_host_name:
        before: reboot
    - name: SELinux labels
      k3s_selinux_labels:
    - name: Drain the node
      k3s_drain:
        reboot: true
    - name: Reboot
      reboot:
        reboot_timeout: "{{ lookup('setting', 'reboot_timeout') }}"
    - name: Node is ready
      k3s_ready:
- name: Uncordon the node
  k3s_uncordon:
