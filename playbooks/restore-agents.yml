# The agents join a restored cluster. Afterwards all its servers vote.

# The Nodes of the agents in the snapshot can be outdated or missing.
- name: Agents join the restored cluster
  hosts: "{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: restart k3s
    # An unreachable agent must not keep the others from the restored cluster.
    rollout_tolerates_down: true
  steps:
    - name: Keep the node name
      k3s_host_name:
        before: restart
    - name: Find the new server
      when: lookup('input', 'restore_lost')
      block:
        - name: Names of all nodes in /etc/hosts
          k3s_hosts:
        - name: Firewall
          k3s_firewall:
            api_clients: "{{ lookup('setting', 'firewall_api_clients') }}"
        - name: Use the address of the new server
          k3s_restore_address:
            target: "{{ lookup('input', 'restore_target') }}"
    - name: Use the cluster's token
      k3s_token_held:
        from: "{{ lookup('input', 'restore_target') }}"
    - name: Restart k3s
      k3s_running:
        state: restarted
    # A rollback has disabled it.
    - name: Enable k3s at boot
      k3s_service:
    - name: Keep the working state for a rollback
      k3s_keep:

- name: All servers vote
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Node is ready
      k3s_ready:
