# The target of a restore gets the data of the snapshot, and starts as the only server.

- name: Restore
  hosts: "{{ lookup('input', 'restore_target') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Use the token of the snapshot
      when: not lookup('input', 'restore_has_data')
      k3s_token_held:
        from: "{{ lookup('input', 'restore_target') }}"
        token: "{{ lookup('input', 'restore_token') | default(omit) }}"
    - name: Restore etcd from the snapshot
      when: not lookup('input', 'restore_sqlite')
      k3s_restore_reset:
        snapshot: "{{ lookup('input', 'restore_snapshot') }}"
        stored: "{{ lookup('input', 'restore_stored') }}"
        stamp: "{{ lookup('input', 'restore_stamp') }}"
    - name: Restore SQLite from the snapshot
      when: lookup('input', 'restore_sqlite')
      k3s_restore_sqlite:
        snapshot: "{{ lookup('input', 'restore_snapshot') }}"
        stamp: "{{ lookup('input', 'restore_stamp') }}"

# No agent may keep the restored server from starting.
- name: Agents need a restart
  hosts: "{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  ignore_unreachable: true
  steps:
    - name: Mark k3s for a restart
      when: not lookup('input', 'restore_has_data')
      k3s_restore_pending:
      ignore_errors: true

- name: Start the restored server
  hosts: "{{ lookup('input', 'restore_target') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Start k3s with the restored data
      k3s_restore_started:
    - name: Check that k3s runs
      k3s_service:
    - name: Node is ready
      k3s_ready:
    - name: Keep the working state for a rollback
      k3s_keep:
