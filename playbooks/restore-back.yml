# `fleet snapshot restore --back`: undoes a restore that failed before etcd was reset. With `restore_lost` there was no cluster
# before, and a start of k3s would bootstrap a new one.

- name: Earlier databases
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - import: put-database-back.yml

# Each attempt gave its server the token of its snapshot.
- name: Earlier token
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Use the cluster's token
      when: not lookup('input', 'restore_lost')
      k3s_token_held:
        from: "{{ lookup('input', 'restore_target') }}"

- name: Quorum
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Start stopped servers together
      when: not lookup('input', 'restore_lost')
      k3s_quorum:

- name: Servers
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: start k3s
  steps:
    - import: start-node.yml
      when: not lookup('input', 'restore_lost')

- name: Update the kubeconfigs
  import_playbook: renewed-kubeconfigs.yml
