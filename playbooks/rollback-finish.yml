# The last part of `fleet rollback`. It replaces no data, and ends as site.yml does.

- name: Servers are ready
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Node is ready
      k3s_ready:

# This also enables k3s at boot again.
- name: Agents
  hosts: "{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Start or restart k3s
      when: rollback_work != 'nothing'
      k3s_service:
    - name: Node is ready
      k3s_ready:
    - name: Keep the working state for a rollback
      k3s_keep:

- name: End the restore
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Record that all nodes run
      when: rollback_work != 'nothing'
      k3s_rollback_record:
        record: "{{ rollback_started }}"
    - name: Remove nodes that no longer exist
      k3s_restore_end:
        gone: "{{ restore_gone if inventory_hostname == restore_target else [] }}"
        departed: "{{ rollback_departed if inventory_hostname == restore_target else [] }}"

- name: Nodes
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Clean up after interrupted runs
      leftovers:
    - name: Uncordon the node
      k3s_uncordon:
    - name: Labels and taints
      k3s_node_labels:
    - name: Nodes that are missing from the inventory
      k3s_strangers:
      run_once: true

- name: Charts, manifests and workloads
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Charts of the airgap folder
      k3s_charts:
    - name: Own manifests
      k3s_manifests:
    - name: Objects of removed manifests
      k3s_removed_manifests:
      run_once: true
    - name: Scheduled snapshots of SQLite
      k3s_snapshot_schedule:
    - name: Certificate of the login user
      k3s_renewed_user_kubectl:
    - name: Merge the kubeconfig
      k3s_kubeconfig:
      run_once: true
    - name: Charts
      k3s_helm_charts:
      run_once: true
    - name: Objects of own manifests
      k3s_applied_manifests:
      run_once: true
    - name: Wait for the workloads
      k3s_rollback_workloads:
        nodes: "{{ rollback_nodes }}"
        accept: "{{ rollback_accepts }}"
      run_once: true
    - name: Remove the baseline of the workloads
      when: rollback_work != 'nothing'
      k3s_rollback_baseline:
        ended: true

- name: Cluster DNS
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Cluster DNS
      k3s_dns:
      run_once: true
