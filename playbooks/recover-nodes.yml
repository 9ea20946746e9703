# The servers and agents of a recovery run with the data of its source, and with the present addresses.

# No agent may keep the servers from joining.
- name: Agents need a restart
  hosts: "{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  ignore_unreachable: true
  steps:
    - name: Mark k3s for a restart
      when: lookup('input', 'recovery_plan').restartsAgents
      k3s_restore_pending:
      ignore_errors: true

# A server that stays restarts after them, and only if its settings have changed.
- name: The other servers join, one at a time
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: start k3s in the recovered cluster
    # A plan still sees the servers running, but a stopped one renews its certificates when it starts.
    rollout_ignores_expiry: true
  steps:
    # k3s would apply its old manifests to the cluster.
    - name: Files of an outdated server
      when: inventory_hostname in lookup('input', 'recovery_plan').outdated
      block:
        - name: Startup files
          k3s_startup_files:
        - name: Private registries
          k3s_registries:
        - name: Charts of the airgap folder
          k3s_charts:
        - name: Own manifests
          k3s_manifests:
    - name: k3s binary
      when: inventory_hostname in lookup('input', 'recovery_plan').upgraded
      k3s_binary:
    - import: recover-settings.yml
    - name: Use the cluster's token
      when: inventory_hostname in lookup('input', 'recovery_plan').joining
      k3s_token_held:
        from: "{{ lookup('input', 'restore_target') }}"
        token: "{{ lookup('input', 'restore_token') | default(omit) }}"
    - import: start-node.yml

- name: Agents follow
  hosts: "{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: restart k3s
    rollout_tolerates_down: true
  steps:
    - import: recover-network.yml
    - import: recover-settings.yml
    - name: Use the address of a server that runs
      k3s_restore_address:
        target: "{{ lookup('input', 'restore_target') }}"
    - name: Use the cluster's token
      k3s_token_held:
        from: "{{ lookup('input', 'restore_target') }}"
    - import: start-node.yml
    - name: Bootstrap token of an agent
      k3s_agent_token:
