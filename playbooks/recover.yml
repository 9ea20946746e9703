# `fleet recover`: a restore whose source is a server. After an interruption the next run decides what is left.

- name: Prepare the recovery
  import_playbook: recover-prepare.yml

- name: Stop the servers
  import_playbook: restore-stop.yml
  when: lookup('input', 'recovery_plan').resets

- name: Continue with the data of one server
  import_playbook: recover-data.yml

- name: The other nodes join
  import_playbook: recover-nodes.yml

- name: Virtual address of the API
  import_playbook: api-vip.yml

- name: kubectl on the servers and on this machine
  import_playbook: kubeconfigs.yml

- name: Finish the recovery
  hosts: "{{ lookup('input', 'restore_target') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Save a snapshot of the recovered cluster
      k3s_snapshot:
        name: after-recovery
    - name: Finish the recovery
      k3s_restore_end:
