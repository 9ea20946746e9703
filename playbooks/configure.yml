# Once all nodes run: the parts of the inventory that need no restart of k3s.

# Tasks that query the API come first: its facts are still fresh, and changing files on the nodes invalidates them.
- name: Nodes
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Labels and taints
      k3s_node_labels:
    - name: Bootstrap token of an agent
      k3s_agent_token:
    # Only after an interrupted restore.
    - name: Removed agents stay revoked
      k3s_removed_agents:
      run_once: true
    - name: Bind moved volumes to their nodes
      k3s_volumes_bound:
      run_once: true
    # Before the waits for charts and manifests, which a pod without its volume can fail.
    - name: Check the local volumes
      k3s_volumes:
      run_once: true
      when: not lookup('input', 'only_joins')
    # Unmanaged nodes are reported, or removed with `fleet up --prune`.
    - name: Nodes that are missing from the inventory
      k3s_strangers:
        prune: "{{ lookup('input', 'prune_nodes') }}"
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
      when: not lookup('input', 'only_joins')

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

# Only clients use the virtual IP, so it is set up after the nodes.
- name: Virtual address of the API
  import_playbook: api-vip.yml

- name: kubectl on this machine
  import_playbook: kubeconfig.yml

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
      when: not lookup('input', 'only_joins')
    - name: Objects of own manifests
      k3s_applied_manifests:
      run_once: true
      when: not lookup('input', 'only_joins')
