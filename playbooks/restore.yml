# `fleet snapshot restore`. Databases are moved aside and reported, never deleted. After an interruption the next run resumes.
# `restore_target` is the server that restores the snapshot, and `restore_stamp` is part of the names of moved databases.
# `restore_sqlite` says that the cluster is a single server on SQLite, whose snapshots fleet restores itself. `restore_lost` says that no
# server has data of the cluster, and `restore_installs` that the target has no k3s, or may still be configured for etcd although
# the snapshot is of SQLite. A rollback begins and ends its restore itself.

- name: Snapshot before the restore
  hosts: "{{ restore_target }}"
  gather_facts: false
  become: true
  strategy: linear
  steps:
    - name: Check the new server
      when: restore_installs | default(false)
      block:
        - name: Check that the folder has the files for every node
          k3s_airgap:
            allow_reboot: "{{ lookup('setting', 'allow_reboot') }}"
          when: airgap_dir | default('', true) | string | length > 0
        - name: Check the k3s release
          k3s_release:
        - name: Check the requirements of k3s
          k3s_preflight:
    - name: Save a snapshot of the present state
      when: not restore_goes_on and rollback_work is not defined
      k3s_snapshot:
        name: before-restore
        required: false
    - name: Prepare the snapshot
      when: rollback_work is not defined
      block:
        - import: restore-begin.yml
    # k3s does not start before it has the snapshot: it would bootstrap a new cluster, which the agents would try to join.
    - name: Install k3s on the new server
      when: restore_installs | default(false)
      block:
        - import: prereq.yml
        - name: Stage the k3s release
          k3s_stage:
        - name: Container images
          k3s_images:
        - name: Private registries
          k3s_registries:
        - name: Own configuration
          k3s_config:
        - name: Membership in the cluster
          k3s_membership:
        - name: Activate k3s' SELinux policy
          k3s_policy_boot:
            allow_reboot: "{{ lookup('setting', 'allow_reboot') }}"
            reboot_timeout: "{{ lookup('setting', 'reboot_timeout') }}"
        - name: k3s binary
          k3s_binary:
        - name: Unit, environment and scripts
          k3s_install:

# All servers must be stopped before any database is changed.
- name: Stop all servers
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Keep the node name
      k3s_host_name:
        before: restart
    - name: Stop k3s
      k3s_restore_stopped:
        target: "{{ restore_target }}"

# Before the restore itself, so that servers that boot in between cannot form the old cluster again.
- name: Move the databases of the other servers aside
  hosts: "{{ lookup('setting', 'server_group') }}:!{{ restore_target }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Database moved aside
      k3s_restore_aside:
        stamp: "{{ restore_stamp }}"
    # Those that have joined in an interrupted run: without them the restored server has no quorum.
    - name: Start stopped servers together
      when: rollback_work | default('') == 'start'
      k3s_quorum:

- name: Restore
  hosts: "{{ restore_target }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Use the token of the snapshot
      when: rollback_work | default('restore') == 'restore'
      k3s_token_held:
        from: "{{ restore_target }}"
        token: "{{ restore_token | default(omit) }}"
    - name: Restore etcd from the snapshot
      when: not restore_sqlite
      k3s_restore_reset:
        snapshot: "{{ restore_snapshot }}"
        stored: "{{ restore_stored }}"
        stamp: "{{ restore_stamp }}"
    - name: Restore SQLite from the snapshot
      when: restore_sqlite
      k3s_restore_sqlite:
        snapshot: "{{ restore_snapshot }}"
        stamp: "{{ restore_stamp }}"
    - name: Start k3s with the restored data
      k3s_restore_started:
    - name: Check that k3s runs
      k3s_service:
    - name: Node is ready
      k3s_ready:
    - name: Keep the working state for a rollback
      k3s_keep:

- name: The other servers join, one at a time
  hosts: "{{ lookup('setting', 'server_group') }}:!{{ restore_target }}"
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
        from: "{{ restore_target }}"
    - name: Start or restart k3s
      k3s_service:
    - name: Node is ready
      k3s_ready:
    - name: Keep the working state for a rollback
      k3s_keep:

- name: Files that were lost with the server
  hosts: "{{ restore_target }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Write them again
      when: restore_lost | default(false)
      block:
        - name: Share the virtual address
          k3s_api_vip:
        - name: Scheduled snapshots of SQLite
          k3s_snapshot_schedule:
        - name: Charts of the airgap folder
          k3s_charts:
        - name: Own manifests
          k3s_manifests:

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
      when: restore_lost | default(false)
      block:
        - name: Names of all nodes in /etc/hosts
          k3s_hosts:
        - name: Firewall
          k3s_firewall:
            api_clients: "{{ lookup('setting', 'firewall_api_clients') }}"
        - name: Use the address of the new server
          k3s_restore_address:
            target: "{{ restore_target }}"
    - name: Use the cluster's token
      k3s_token_held:
        from: "{{ restore_target }}"
    - name: Restart k3s
      k3s_running:
        state: restarted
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

# The kubeconfigs still have certificates from before the restore.
- name: kubectl on the servers
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: kubectl for the login user
      k3s_user_kubectl:

- name: kubectl on this machine
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Merge the kubeconfig
      k3s_kubeconfig:
      run_once: true

- name: Finish the restore
  hosts: "{{ restore_target }}"
  gather_facts: false
  become: true
  strategy: linear
  steps:
    - name: Save the token for the inventory
      k3s_token_noted:
        path: "{{ restore_note | default('') }}"
    - name: Remove nodes that no longer exist
      when: rollback_work is not defined
      k3s_restore_end:
        gone: "{{ restore_gone }}"
