# The servers without a database join the target of a restore.

- name: The other servers join, one at a time
  hosts: "{{ lookup('setting', 'server_group') }}:!{{ lookup('input', 'restore_target') }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: join the restored cluster
    # A plan still sees the servers running, but each has stopped by now, and renews its certificates when it starts.
    rollout_ignores_expiry: true
  steps:
    - name: Membership in the cluster
      k3s_membership:
    - name: Use the cluster's token
      k3s_token_held:
        from: "{{ lookup('input', 'restore_target') }}"
    - import: start-node.yml
