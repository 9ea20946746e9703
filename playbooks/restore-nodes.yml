# The other servers and the agents run with the data of the source, and with the present addresses.

# A server that runs restarts after the others, and only if its settings have changed.
- name: The other servers join, one at a time
  hosts: "{{ lookup('input', 'restore_plan').starting }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: start k3s
    # A plan still sees the servers running, but a stopped one renews its certificates when it starts.
    rollout_ignores_expiry: true
  steps:
    # k3s would apply its old manifests to the cluster.
    - name: Files of an outdated server
      when: inventory_hostname in lookup('input', 'restore_plan').outdated
      block:
        - name: Private registries
          k3s_registries:
        - name: Charts of the airgap folder
          k3s_charts:
        - name: Own manifests
          k3s_manifests:
    - name: k3s binary
      when: inventory_hostname in lookup('input', 'restore_plan').upgraded
      k3s_binary:
    - import: restore-settings.yml
    - name: Use the cluster's token
      when: inventory_hostname in lookup('input', 'restore_plan').joining
      k3s_token_held:
        from: "{{ lookup('input', 'restore_plan').source.server }}"
        token: "{{ lookup('input', 'restore_plan').newToken | default(omit) }}"
    - import: start-node.yml

# These files are in no snapshot.
- name: Files that were lost with the server
  hosts: "{{ lookup('input', 'restore_plan').source.server if lookup('input', 'restore_plan').source.data == 'snapshot' and lookup('input', 'restore_plan').isOnEmpty else [] }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Share the virtual address
      k3s_api_vip:
    - name: Scheduled snapshots of SQLite
      k3s_snapshot_schedule:
    - name: Charts of the airgap folder
      k3s_charts:
    - name: Own manifests
      k3s_manifests:

- name: Agents join the restored cluster
  hosts: "{{ lookup('input', 'restore_plan').agents }}"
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
    - name: Find the servers
      when: inventory_hostname in lookup('input', 'restore_plan').readdressed
      block:
        - import: restore-network.yml
        - import: restore-settings.yml
        - name: Use the address of a server that runs
          k3s_restore_address:
            target: "{{ lookup('input', 'restore_plan').source.server }}"
    - name: Use the cluster's token
      k3s_token_held:
        from: "{{ lookup('input', 'restore_plan').source.server }}"
    # The first attempt ignores errors.
    - name: Mark k3s for a restart
      when: inventory_hostname in lookup('input', 'restore_plan').restartedAgents
      k3s_restore_pending:
    - import: start-node.yml
    - name: Bootstrap token of an agent
      k3s_agent_token:
