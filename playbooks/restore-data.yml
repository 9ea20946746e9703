# The source runs with the surviving data and a quorum, and the servers that will join it have neither members nor databases.

- name: Earlier databases
  hosts: "{{ lookup('input', 'restore_plan').returning }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Put the database back
      k3s_restore_back:
        stamp: "{{ lookup('input', 'restore_plan').stamp }}"
    # Only a snapshot of SQLite is unpacked.
    - name: Remove the unpacked snapshot
      file:
        path: "{{ lookup('setting', 'k3s_server_location') }}/server/db-unpacked-by-fleet"
        state: absent
    # Each attempt gave its server the token of its snapshot.
    - name: Use the cluster's token
      when: not lookup('input', 'restore_plan').isOnEmpty
      k3s_token_held:
        from: "{{ lookup('input', 'restore_plan').source.server }}"

- name: Restore
  hosts: "{{ lookup('input', 'restore_plan').source.server }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Restore the snapshot
      when: lookup('input', 'restore_plan').source.data == 'snapshot'
      block:
        - name: Use the token of the snapshot
          k3s_token_held:
            from: "{{ lookup('input', 'restore_plan').source.server }}"
            token: "{{ lookup('input', 'restore_plan').source.token | default(omit) }}"
        - name: Restore etcd from the snapshot
          when: not lookup('input', 'restore_plan').source.isSqlite
          k3s_restore_reset:
            snapshot: "{{ lookup('input', 'restore_plan').source.name }}"
            stored: "{{ lookup('input', 'restore_plan').source.isStored }}"
            stamp: "{{ lookup('input', 'restore_plan').stamp }}"
        - name: Restore SQLite from the snapshot
          when: lookup('input', 'restore_plan').source.isSqlite
          k3s_restore_sqlite:
            snapshot: "{{ lookup('input', 'restore_plan').source.name }}"
            stamp: "{{ lookup('input', 'restore_plan').stamp }}"
    - name: Continue alone
      when: lookup('input', 'restore_plan').source.data == 'member'
      block:
        - import: restore-settings.yml
        - name: Reset etcd to this member
          k3s_restore_reset:
            stamp: "{{ lookup('input', 'restore_plan').stamp }}"

# So that `fleet up` restarts them if this run is interrupted. No agent may keep the servers from starting.
- name: Agents need a restart
  hosts: "{{ lookup('input', 'restore_plan').restartedAgents }}"
  gather_facts: false
  become: true
  strategy: free
  ignore_unreachable: true
  steps:
    - name: Mark k3s for a restart
      k3s_restore_pending:
      ignore_errors: true

# The source may have no quorum without them.
- name: Quorum
  hosts: "{{ lookup('input', 'restore_plan').keeping }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Start stopped servers together
      when: lookup('input', 'restore_plan').source.data == 'quorum'
      k3s_running:
        state: started
    - name: Start stopped servers together
      when: lookup('input', 'restore_plan').source.data != 'quorum'
      k3s_quorum:

- name: Start the restored server
  hosts: "{{ lookup('input', 'restore_plan').source.server }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Start with the data of a snapshot
      when: lookup('input', 'restore_plan').source.data in ['snapshot', 'restored']
      block:
        - name: Start k3s with the restored data
          k3s_restore_started:
        - import: start-node.yml
        - name: Save the token for the inventory
          k3s_token_noted:
            path: "{{ lookup('input', 'restore_plan').tokenFile | default('') }}"
    - name: Start with the data of a member
      when: lookup('input', 'restore_plan').source.data in ['member', 'quorum']
      block:
        - name: Start k3s with the recovered data
          k3s_recovery_started:
        - name: Node is ready
          k3s_ready:
        - name: Remove old members and lost Nodes
          k3s_recovery_members:
    - name: Removed agents stay revoked
      k3s_removed_agents:

# The quorum may have needed their votes until their members were removed.
- name: Empty the servers that join again
  hosts: "{{ lookup('input', 'restore_plan').replaced }}:!{{ lookup('input', 'restore_plan').emptied }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Stop k3s
      k3s_restore_stopped:
        target: "{{ lookup('input', 'restore_plan').source.server }}"
    - name: Database moved aside
      k3s_restore_aside:
        stamp: "{{ lookup('input', 'restore_plan').stamp }}"

- name: Generation
  hosts: "{{ lookup('input', 'restore_plan').source.server }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Record the generation on the emptied servers
      when: lookup('input', 'restore_plan').source.data in ['member', 'quorum']
      k3s_recovery_started:

# Together, because the quorum may need each of them. The play has the emptied servers too: they are stopped, and `k3s_running` gives up
# the quorum only in a play with all servers.
- name: Unfinished rotation
  hosts: "{{ lookup('setting', 'server_group') if lookup('input', 'restore_plan').reloaded else [] }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Load the new credentials
      when: inventory_hostname in lookup('input', 'restore_plan').reloaded
      block:
        - name: Stop k3s
          k3s_running:
            state: stopped
        - name: Start stopped servers together
          k3s_running:
            state: started
        - name: Wait for k3s to start
          k3s_recovery_started:
        - name: Node is ready
          k3s_ready:
