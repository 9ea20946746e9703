# `fleet rollback` without a snapshot: the user has restored the external database, or abandons a rollback that has replaced no data.

- name: Install the version of the inventory
  import_playbook: rollback-install.yml

- name: Data for the start
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Abandon the restore
      when: rollback_work == 'abandon'
      block:
        - name: Put the database back
          k3s_restore_back:
            stamp: "{{ restore_stamp }}"
        - name: Remove the unpacked snapshot
          file:
            path: "{{ lookup('setting', 'k3s_server_location') }}/server/db-unpacked-by-fleet"
            state: absent
        - name: Use the cluster's token
          k3s_token_held:
            from: "{{ restore_target }}"
    - name: Start k3s with the restored data
      when: rollback_work == 'start' and inventory_hostname == restore_target
      k3s_restore_started:
    - name: Start stopped servers together
      k3s_quorum:

- name: Servers
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Start or restart k3s
      k3s_service:
    - name: Node is ready
      k3s_ready:
    - name: Keep the working state for a rollback
      k3s_keep:

- name: Finish the rollback
  import_playbook: rollback-finish.yml
