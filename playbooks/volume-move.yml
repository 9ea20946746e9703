# The part of `fleet repair` that `fleet remove` begins with, if a move is open.

- name: Volumes
  hosts: "{{ lookup('input', 'mover') or [lookup('setting', 'server_group'), lookup('setting', 'agent_group')] }}"
  gather_facts: false
  become: true
  strategy: linear
  steps:
    - import: end-volume-move.yml
    - name: Bind moved volumes to their nodes
      k3s_volumes_bound:
        always: "{{ not lookup('input', 'mover') }}"
      run_once: true
