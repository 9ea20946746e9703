# Stops the servers, and leaves only the target of a restore with a database. Databases are moved aside and reported, never deleted.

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
        target: "{{ lookup('input', 'restore_target') }}"

# Before the restore itself, so that servers that boot in between cannot form the old cluster again.
- name: Move the databases of the other servers aside
  hosts: "{{ lookup('setting', 'server_group') }}:!{{ lookup('input', 'restore_target') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Database moved aside
      k3s_restore_aside:
        stamp: "{{ lookup('input', 'restore_stamp') }}"
    # Those that have joined in an interrupted run: without them the restored server has no quorum.
    - name: Start stopped servers together
      when: lookup('input', 'restore_has_data')
      k3s_quorum:
