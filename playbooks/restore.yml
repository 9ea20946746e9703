# Brings a cluster back: `fleet snapshot restore`, `fleet recover` and `fleet rollback`. `hosts_to` has the hosts of each phase
# (src/k3s/restore/rules/phase-hosts.ts), and the steps of the restore read its plan. After an interruption the next run plans what is left.

# 1. All that can be done before a server stops.

- name: Check the release to install
  hosts: "{{ hosts_to.change_version }}:{{ hosts_to.install }}"
  <<: &independently { gather_facts: false, become: true, strategy: free, max_fail_percentage: 0 }
  steps:
    - import: check-airgap.yml
    - name: Check the k3s release
      k3s_release:

- name: Check the settings
  hosts: "{{ hosts_to.check_settings }}"
  <<: *independently
  steps:
    - name: Check settings that cannot change
      k3s_fixed_settings:

- name: Check the new server
  hosts: "{{ hosts_to.install }}"
  <<: *independently
  steps:
    - name: Check the requirements of k3s
      k3s_preflight:

- name: Releases
  hosts: "{{ hosts_to.change_version }}:{{ hosts_to.upgrade }}"
  <<: *independently
  steps:
    - name: Clean up after interrupted runs
      leftovers:
    - import: stage-release.yml

# An older k3s may reject the settings that came with the upgrade. k3s reads these files only when it starts.
- name: Settings
  hosts: "{{ hosts_to.change_version }}"
  <<: &together { gather_facts: false, become: true, strategy: linear, any_errors_fatal: true }
  steps:
    - name: Keep the node name
      k3s_host_name: { before: restart }
    - import: k3s-settings.yml
    - name: Unit, environment and scripts
      k3s_install:
    - name: Remove unused startup files
      k3s_startup_files: { prune: true }

- name: Begin the restore
  hosts: "{{ hosts_to.begin }}"
  <<: *together
  steps:
    - name: Save a snapshot of the present state
      k3s_restore_undo:
    - name: Begin the restore
      k3s_restore_begin:
    - name: Unpack and check the snapshot
      k3s_restore_unpacked:
    - name: Record the rollback
      k3s_rollback_record:
    - name: Save the baseline of the workloads
      k3s_rollback_baseline:

- name: Token of an unfinished rotation
  hosts: "{{ hosts_to.rotate }}"
  <<: *together
  steps:
    - name: Use the token of an unfinished rotation
      k3s_restore_token:

- name: Find the other servers
  hosts: "{{ hosts_to.reach_servers }}"
  <<: *together
  steps:
    - name: Keep the node name
      k3s_host_name: { before: restart }
    - import: restore-network.yml

# k3s does not start before it has the snapshot: it would bootstrap a new cluster, which the agents would try to join.
- name: Install k3s on the new server
  hosts: "{{ hosts_to.install }}"
  <<: *together
  steps:
    - import: prereq.yml
    - import: stage-release.yml
    - import: k3s-settings.yml
    - name: Activate k3s' SELinux policy
      k3s_policy_boot:
        allow_reboot: "{{ lookup('setting', 'allow_reboot') }}"
        reboot_timeout: "{{ lookup('setting', 'reboot_timeout') }}"
    - name: k3s binary
      k3s_binary:
    - name: Unit, environment and scripts
      k3s_install:

# 2. k3s stops where its version or its data changes. Databases are moved aside and reported, never deleted.

# No binary is replaced before every node has stopped.
- name: Stop all nodes, and replace k3s
  hosts: "{{ hosts_to.end_pods }}"
  <<: *together
  steps:
    - import: unmount-volumes.yml
    - name: Stop k3s and its pods
      k3s_restore_stopped: { pods: true }
    - name: k3s binary
      k3s_binary:
    - name: Files of the previous version
      k3s_rollback_files:

- name: Stop the servers
  hosts: "{{ hosts_to.stop }}"
  <<: *together
  steps:
    - name: Keep the node name
      k3s_host_name: { before: restart }
    - name: Stop k3s
      k3s_restore_stopped:

# Before the source gets its data, so that servers that boot in between cannot form the old cluster again.
- name: Empty the other servers
  hosts: "{{ hosts_to.empty }}"
  <<: *together
  steps:
    - name: Database moved aside
      k3s_restore_aside:

# 3. The source runs with the surviving data and a quorum.

- name: Earlier databases
  hosts: "{{ hosts_to.go_back }}"
  <<: *together
  steps:
    - name: Put the database back
      k3s_restore_back:
    - name: Remove the unpacked snapshot
      file:
        path: "{{ lookup('setting', 'k3s_server_location') }}/server/db-unpacked-by-fleet"
        state: absent
    - name: Use the cluster's token
      k3s_restore_token:

- name: Restore
  hosts: "{{ hosts_to.reset }}"
  <<: *together
  steps:
    - name: Use the token of the snapshot
      k3s_restore_token:
    - import: restore-settings.yml
    - name: Reset etcd
      k3s_restore_reset:
    - name: Restore SQLite from the snapshot
      k3s_restore_sqlite:

# So that `fleet up` restarts them if this run is interrupted. No agent may keep the servers from starting.
- name: Agents need a restart
  hosts: "{{ hosts_to.restart_later }}"
  gather_facts: false
  become: true
  strategy: free
  ignore_unreachable: true
  steps:
    - name: Mark k3s for a restart
      k3s_restore_pending:
      ignore_errors: true

# The source may have no quorum without the servers that keep their databases.
- name: Voters
  hosts: "{{ hosts_to.vote }}"
  <<: *together
  steps:
    - name: Start stopped servers together
      k3s_running: { state: started }

- name: Quorum
  hosts: "{{ hosts_to.start_together }}"
  <<: *together
  steps:
    - name: Start stopped servers together
      k3s_quorum:

- name: Start the restored server
  hosts: "{{ hosts_to.start_restored }}"
  <<: *together
  steps:
    - name: Start k3s with the restored data
      k3s_restore_started:
    - import: start-node.yml
    - name: Save the token for the inventory
      k3s_restore_token_noted:

- name: Start the recovered server
  hosts: "{{ hosts_to.start_recovered }}"
  <<: *together
  steps:
    - name: Start k3s with the recovered data
      k3s_restore_started:
    - name: Node is ready
      k3s_ready:
    - name: Remove old members and lost Nodes
      k3s_restore_members:

- name: Removed agents
  hosts: "{{ hosts_to.revoke_agents }}"
  <<: *together
  steps:
    - name: Removed agents stay revoked
      k3s_removed_agents:

# The quorum may have needed their votes until their members were removed.
- name: Empty the servers that join again
  hosts: "{{ hosts_to.empty_later }}"
  <<: *together
  steps:
    - name: Stop k3s
      k3s_restore_stopped:
    - name: Database moved aside
      k3s_restore_aside:

- name: Generation
  hosts: "{{ hosts_to.start_recovered }}"
  <<: *together
  steps:
    - name: Record the generation on the emptied servers
      k3s_restore_started:

# The quorum may need each of them. The play has the emptied servers too: they are stopped, and `k3s_running` gives up the quorum only in a
# play with all servers.
- name: Unfinished rotation
  hosts: "{{ hosts_to.begin if hosts_to.reload else [] }}"
  <<: *together
  steps:
    - name: Load the new credentials
      when: inventory_hostname in hosts_to.reload
      block:
        - name: Stop k3s
          k3s_running: { state: stopped }
        - name: Start stopped servers together
          k3s_running: { state: started }
        - name: Wait for k3s to start
          k3s_restore_started:
        - name: Node is ready
          k3s_ready:

# 4. The other nodes run with the data of the source, and with the present addresses.

# A server that runs restarts after the others, and only if its settings have changed.
- name: The other servers join, one at a time
  hosts: "{{ hosts_to.start }}"
  <<: &rolling { gather_facts: false, become: true, strategy: rolling }
  vars:
    rollout_in_place: start k3s
    # A plan still sees the servers running, but a stopped one renews its certificates when it starts.
    rollout_ignores_expiry: true
  steps:
    # k3s would apply its old manifests to the cluster.
    - name: Files of an outdated server
      when: inventory_hostname in hosts_to.update_files
      block:
        - name: Private registries
          k3s_registries:
        - name: Charts of the airgap folder
          k3s_charts:
        - name: Own manifests
          k3s_manifests:
    - name: k3s binary
      when: inventory_hostname in hosts_to.upgrade
      k3s_binary:
    - import: restore-settings.yml
    - name: Use the cluster's token
      k3s_restore_token:
    - import: start-node.yml

# These files are in no snapshot.
- name: Files that were lost with the server
  hosts: "{{ hosts_to.replace_lost_files }}"
  <<: *together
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
  hosts: "{{ hosts_to.follow }}"
  <<: *rolling
  vars:
    rollout_in_place: restart k3s
    # An unreachable agent must not keep the others from the restored cluster.
    rollout_tolerates_down: true
  steps:
    - name: Keep the node name
      k3s_host_name: { before: restart }
    - name: Find the servers
      when: inventory_hostname in hosts_to.learn_addresses
      block:
        - import: restore-network.yml
        - import: restore-settings.yml
        - name: Use the address of a server that runs
          k3s_restore_address:
    - name: Use the cluster's token
      k3s_restore_token:
    # The first attempt ignores errors.
    - name: Mark k3s for a restart
      k3s_restore_pending:
    - import: start-node.yml
    - name: Bootstrap token of an agent
      k3s_agent_token:

# 5. Clients find the cluster again, and its record has no open operation. An import of `omit` has no plays.

# The server that held `api_vip` may be lost.
- name: Virtual address of the API
  import_playbook: "{{ 'api-vip.yml' if hosts_to.start_recovered else omit }}"

- name: kubectl on the servers and on this machine
  import_playbook: "{{ 'kubeconfigs.yml' if hosts_to.rewrite_kubeconfigs else 'renewed-kubeconfigs.yml' }}"

- name: Finish the restore
  hosts: "{{ hosts_to.finish }}"
  <<: *together
  steps:
    - name: Node is ready
      k3s_ready:
    # The directories are newer than the snapshot. Before the record is closed, so that `fleet up` does it after an interruption.
    - name: End the move of volumes
      k3s_volume_move: { stage: end }
      run_once: true
    - name: Bind moved volumes to their nodes
      k3s_volumes_bound: { always: true }
      run_once: true
    - name: Save a snapshot of the recovered cluster
      k3s_restore_saved:
    - name: Record that all nodes run
      k3s_rollback_record: { started: true }
    - name: Remove nodes that no longer exist
      k3s_restore_end:

- name: Names of the new servers
  hosts: "{{ hosts_to.pin_names }}"
  <<: *together
  steps:
    - name: Pin the node name
      k3s_node_name:

# A restored claim may be of a volume that was deleted since, or that was lost with its machine.
- name: Volumes
  hosts: "{{ hosts_to.check_volumes }}"
  gather_facts: false
  become: true
  strategy: linear
  steps:
    - name: Check the local volumes
      k3s_volumes:
      run_once: true

- name: Pods run again
  import_playbook: "{{ 'restore-workloads.yml' if hosts_to.await_workloads else omit }}"
