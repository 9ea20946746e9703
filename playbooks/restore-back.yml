# `fleet snapshot restore --back`: undoes a restore that failed before etcd was reset. `restore_target` is its server. With
# `restore_lost` there was no cluster before, and a start of k3s would bootstrap a new one.

- name: Earlier databases
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Put the database back
      k3s_restore_back:
        stamp: "{{ restore_stamp }}"
    # Only a snapshot of SQLite is unpacked.
    - name: Remove the unpacked snapshot
      file:
        path: "{{ lookup('setting', 'k3s_server_location') }}/server/db-unpacked-by-fleet"
        state: absent

# The restore gave this server the token of the snapshot.
- name: Earlier token
  hosts: "{{ restore_target }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Use the cluster's token
      when: not (restore_lost | default(false))
      k3s_token_held:
        from: "{{ restore_target }}"

- name: Quorum
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Start stopped servers together
      when: not (restore_lost | default(false))
      k3s_quorum:

- name: Servers
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: start k3s
  steps:
    - name: Start or restart k3s
      when: not (restore_lost | default(false))
      k3s_service:
    - name: Node is ready
      when: not (restore_lost | default(false))
      k3s_ready:
    - name: Keep the working state for a rollback
      when: not (restore_lost | default(false))
      k3s_keep:

- name: Update the kubeconfigs
  import_playbook: renewed-kubeconfigs.yml
