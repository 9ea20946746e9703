# `fleet up`: turns hosts with only SSH into a running k3s cluster. Run again, it makes the cluster match the inventory. You can copy
# and change it, and run your copy with `fleet play site.yml`.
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
    - name: Check that the folder has the files for every node
      k3s_airgap:
        allow_reboot: "{{ lookup('setting', 'allow_reboot') }}"
      when: airgap_dir | default('', true) | string | length > 0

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
        allow: "{{ allow_removed_apis | default(false) }}"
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
      when: inventory_hostname in (groups[lookup('setting', 'server_group')] | default([]))

- name: Prepare every node
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Clean up after interrupted runs
      leftovers:
    - import: prereq.yml

# Long transfers are finished on all nodes before the first restart, so that no node waits for them with k3s stopped.
- name: Releases
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  max_fail_percentage: 0
  steps:
    # On a new node k3s unpacks itself while the images follow.
    - name: Stage the k3s release
      k3s_stage:
    - name: Container images
      k3s_images:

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

# Tasks that query the API come first: its facts are still fresh, and changing files on the nodes invalidates them.
- name: Nodes
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Labels and taints
      k3s_node_labels:
    # Unmanaged nodes are reported, or removed with `fleet up --prune`.
    - name: Nodes that are missing from the inventory
      k3s_strangers:
        prune: "{{ prune_nodes | default(false) }}"
      run_once: true

- name: Files of charts and manifests
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Charts of the airgap folder
      k3s_charts:
    - name: Own manifests
      k3s_manifests:
    # k3s keeps the objects of a manifest whose file was removed.
    - name: Objects of removed manifests
      k3s_removed_manifests:
      run_once: true

- name: Servers
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: kubectl for the login user
      k3s_user_kubectl:
    # Again, because the server may have moved from SQLite to etcd.
    - name: Scheduled snapshots of SQLite
      k3s_snapshot_schedule:

# Only clients use the virtual IP, so it is set up after the nodes. It is removed from hosts that are no longer servers.
- name: Virtual address of the API
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Share the virtual address
      k3s_api_vip:
    - name: One server has the virtual address
      k3s_api_vip_held:
      run_once: true
    - name: The virtual IP is deprecated
      k3s_api_vip_deprecated:

- name: kubectl on this machine
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Merge the kubeconfig
      k3s_kubeconfig:
      run_once: true
      tags: kubeconfig

- name: Charts and manifests
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Charts
      k3s_helm_charts:
      run_once: true
      tags: charts
    - name: Objects of own manifests
      k3s_applied_manifests:
      run_once: true
    # A warning names the add-ons that cannot start. To wait for them, add `wait: true`.
    - name: Check k3s' own add-ons
      k3s_addons:
      run_once: true

# After the charts and manifests, which may bring the network plugin.
- name: Cluster DNS
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Cluster DNS
      k3s_dns:
      run_once: true
