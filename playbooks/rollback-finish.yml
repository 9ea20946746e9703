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
      when: lookup('input', 'rollback_work') != 'nothing'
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
      when: lookup('input', 'rollback_work') != 'nothing'
      k3s_rollback_record:
        record: "{{ lookup('input', 'rollback_started') }}"
    - name: Remove nodes that no longer exist
      k3s_restore_end:
        gone: "{{ lookup('input', 'restore_gone') if inventory_hostname == lookup('input', 'restore_target') else [] }}"
        departed: "{{ lookup('input', 'rollback_departed') if inventory_hostname == lookup('input', 'restore_target') else [] }}"

- name: Repair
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

- name: Labels, manifests, charts and access to the API
  import_playbook: configure.yml

- name: Workloads
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Wait for the workloads
      k3s_rollback_workloads:
        nodes: "{{ lookup('input', 'rollback_nodes') }}"
        accept: "{{ lookup('input', 'rollback_accepts') }}"
      run_once: true
    - name: Remove the baseline of the workloads
      when: lookup('input', 'rollback_work') != 'nothing'
      k3s_rollback_baseline:
        ended: true

- name: Cluster DNS
  import_playbook: cluster-dns.yml
