# `fleet up`: turns hosts with only SSH into a running k3s cluster. Run again, it makes the cluster match the inventory. You can copy
# this directory, change the files, and run your copy with `fleet play site.yml`.
#
# With `strategy: free` nodes do not wait for each other, except at `run_once`. Under `max_fail_percentage` they do, but a plan still
# shows the errors of every node.

- name: Airgap folder
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  max_fail_percentage: 0
  steps:
    - import: check-airgap.yml

# Errors from `fleet check` stop the run here, before any change. Before the first play that changes anything, fleet also checks
# that there is a safe order for the rolling play below.
- name: Checks
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  max_fail_percentage: 0
  steps:
    - name: Check the k3s release
      k3s_release:
    - name: Check the way to the release
      k3s_upgrade_path:
      run_once: true
    - name: Check settings that cannot change
      k3s_fixed_settings:
    - name: Check the external database
      k3s_datastore:
    - name: Check for removed APIs in use
      k3s_removed_apis:
        allow: "{{ lookup('input', 'allow_removed_apis') }}"
      run_once: true
    - name: Check for an unfinished rotation of the authorities
      k3s_ca_rotation_over:
    - name: Check the requirements of k3s
      k3s_preflight:
    - name: Check the charts
      k3s_helm_charts:
        state: checked
      run_once: true
    - name: Check the manifests
      k3s_applied_manifests:
        state: checked
      run_once: true
    - name: Check for an unfinished restore
      k3s_restore_over:
    - name: Check the name of the context in the kubeconfig
      k3s_kubeconfig:
        state: free
      run_once: true
      when:
        - inventory_hostname in (groups[lookup('setting', 'server_group')] | default([]))
        # A new server has the CA of an external database, which identifies the context, only after its start.
        - not lookup('input', 'only_joins')

- name: Prepare every node
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Clean up after interrupted runs
      leftovers:
    - name: Record an old data directory
      k3s_old_data:
    - name: Return to the first Node of a renamed host
      k3s_first_node:
    - import: prereq.yml

# Long transfers are finished on all nodes before the first restart, so that no node waits for them with k3s stopped.
- name: Releases
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  max_fail_percentage: 0
  steps:
    - import: stage-release.yml

# On a new server this play also runs while k3s unpacks itself.
- name: Scheduled snapshots
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  max_fail_percentage: 0
  steps:
    - name: Scheduled snapshots of SQLite
      k3s_snapshot_schedule:

# The state of the cluster decides the order of the nodes, to keep its quorum and API. `fleet plan` shows the order and the reasons.
- name: Servers and agents
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: rolling
  steps:
    - import: k3s.yml

- name: Labels, manifests, charts and access to the API
  import_playbook: configure.yml

- name: Cluster DNS
  import_playbook: cluster-dns.yml
