# The first part of `fleet rollback`. Afterwards all nodes have the version of the inventory, and k3s is stopped and disabled there.

- name: Checks before the rollback
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  max_fail_percentage: 0
  steps:
    - import: check-airgap.yml
    - name: Check the k3s release
      k3s_release:
    - name: Check settings that cannot change
      k3s_fixed_settings:

- name: Releases
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  max_fail_percentage: 0
  steps:
    - name: Clean up after interrupted runs
      leftovers:
    - import: stage-release.yml

# The older k3s may reject the settings that came with the upgrade. k3s reads these files only when it starts.
- name: Settings
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Keep the node name
      k3s_host_name:
        before: restart
    - import: k3s-settings.yml
    - name: Unit, environment and scripts
      k3s_install:
    - name: Remove unused startup files
      k3s_startup_files:
        prune: true

- name: Begin the rollback
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Save a snapshot of the present state
      when: inventory_hostname == lookup('input', 'rollback_saver') | default('')
      k3s_snapshot:
        name: "{{ lookup('input', 'rollback_label') }}"
    - name: Prepare the snapshot
      when:
        - inventory_hostname == lookup('input', 'restore_target') and lookup('input', 'rollback_work') == 'restore'
        - lookup('input', 'restore_snapshot') | default('') != ''
      block:
        - import: restore-begin.yml
    - name: Record the rollback
      k3s_rollback_record:
        record: "{{ lookup('input', 'rollback_begun') }}"
        losses: "{{ lookup('input', 'rollback_losses') }}"
    - name: Save the baseline of the workloads
      when: lookup('input', 'rollback_work') != 'start'
      k3s_rollback_baseline:

# No binary is replaced before every node has stopped.
- name: Stop all nodes, and replace k3s
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Nodes that do not run with the restored data
      when: inventory_hostname in lookup('input', 'rollback_stops')
      block:
        - name: Stop k3s and its pods
          k3s_rollback_stopped:
        - name: k3s binary
          k3s_binary:
        - name: Files of the previous version
          k3s_rollback_files:
