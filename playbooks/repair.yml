# `fleet repair`: the part of `fleet up` that cleans up after interrupted runs.

# First, because the node of an open move must stay cordoned.
- name: Volumes
  import_playbook: volume-move.yml

- name: Repair
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Clean up after interrupted runs
      leftovers:
        parts: true
    - name: Clean up after interrupted backups
      k3s_backup_leftovers:
    - name: Uncordon the node
      k3s_uncordon:
