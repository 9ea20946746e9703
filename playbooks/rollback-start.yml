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
      when: lookup('input', 'rollback_work') == 'abandon'
      block:
        - import: put-database-back.yml
        - name: Use the cluster's token
          k3s_token_held:
            from: "{{ lookup('input', 'restore_target') }}"
    - name: Start k3s with the restored data
      when: lookup('input', 'rollback_work') == 'start' and inventory_hostname == lookup('input', 'restore_target')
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
    - import: start-node.yml

- name: Finish the rollback
  import_playbook: rollback-finish.yml
