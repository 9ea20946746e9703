# `fleet rollback`, with SQLite or embedded etcd. After an interruption the next run resumes.

- name: Install the version of the inventory
  import_playbook: rollback-install.yml

- name: Stop the servers
  import_playbook: restore-stop.yml

- name: Restore the snapshot on one server
  import_playbook: restore-data.yml

- name: The other servers join
  import_playbook: restore-servers.yml

- name: The agents join
  import_playbook: restore-agents.yml

# The kubeconfigs still have certificates from before the restore.
- name: kubectl on the servers and on this machine
  import_playbook: kubeconfigs.yml

- name: Finish the restore
  hosts: "{{ lookup('input', 'restore_target') }}"
  gather_facts: false
  become: true
  strategy: linear
  steps:
    - name: Save the token for the inventory
      k3s_token_noted:
        path: "{{ lookup('input', 'restore_note') | default('') }}"

- name: Finish the rollback
  import_playbook: rollback-finish.yml
