# Before any server stops: the checks of a recovery, and the paths between the nodes that remain.

- name: Checks
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Check settings that cannot change
      when: inventory_hostname not in lookup('input', 'recovery_plan').outdated
      k3s_fixed_settings:

- name: Begin the recovery
  hosts: "{{ lookup('input', 'restore_target') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Begin the recovery
      k3s_recovery_begin:

- name: Prepare the servers
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Use the token of an unfinished rotation
      when: lookup('input', 'restore_token') is defined
      k3s_token_held:
        from: "{{ lookup('input', 'restore_target') }}"
        token: "{{ lookup('input', 'restore_token') }}"
    - import: recover-network.yml
    - import: stage-release.yml
      when: inventory_hostname in lookup('input', 'recovery_plan').upgraded
