# One k3s node, server or agent: first all files, then one start or restart if any of them has changed. If the node does not
# become ready or cannot run pods, its previous state is restored, and the host fails.

- name: Remove k3s of the previous role
  k3s_other_role:
- name: Keep the node name
  k3s_host_name:
- name: Clean up after a failed first start
  k3s_empty_etcd:
- name: Find out whether a deleted Node took the etcd member with it
  k3s_removed_member:
- name: Change the node, or roll it back
  block:
    - name: Keep the previous state for a rollback
      k3s_keep:
        unchecked: false
    - name: Settings that agents fetch from the servers
      k3s_fetched_settings:
    - name: Container images
      k3s_images:
    - name: Stage the k3s release
      k3s_stage:
    - name: Startup files
      k3s_startup_files:
    - name: Private registries
      k3s_registries:
    - name: Own certificate authorities
      k3s_authorities:
    - name: Own configuration
      k3s_config:
    - name: Membership in the cluster
      k3s_membership:
    - name: Save a snapshot before an upgrade
      k3s_saved_before:
    - name: Drain the node before an upgrade
      k3s_drain:
    - name: Activate k3s' SELinux policy
      k3s_policy_boot:
        allow_reboot: "{{ lookup('setting', 'allow_reboot') }}"
        reboot_timeout: "{{ lookup('setting', 'reboot_timeout') }}"
    - name: k3s binary
      k3s_binary:
    - name: Unit, environment and scripts
      k3s_install:
    - name: Remove unused startup files
      k3s_startup_files:
        prune: true
    - name: SELinux labels
      k3s_selinux_labels:
    - name: Delete the old Node of a reinstalled host
      k3s_stale_node:
    - name: Start or restart k3s
      k3s_service:
    - name: Node is ready
      k3s_ready:
    - name: Pin the node name
      k3s_node_name:
    - name: Labels and taints from before a change of role
      k3s_former_labels:
    - name: Clean up after the earlier flannel backend
      k3s_flannel_leftovers:
    - name: Node runs pods
      k3s_node_check:
    - name: Uncordon the node
      k3s_uncordon:
    - name: Keep the working state for a rollback
      k3s_keep:
    # k3s has been restarted without it, and a rollback does not need it any more.
    - name: Remove unused settings for swap
      k3s_kubelet_swap:
        wanted: "{{ swap_settings.removed_later | default(false) }}"
  rescue:
    - name: Roll back
      when: not ansible_check_mode
      block:
        - name: Restore the previous state
          k3s_rollback:
            failure: "{{ ansible_failed_result.msg }}"
          register: rollback
        - name: Uncordon the node
          k3s_uncordon:
    - name: Report the failure
      k3s_failed:
        error: "{{ ansible_failed_result.error }}"
        rollback: "{{ rollback | default({}) }}"
