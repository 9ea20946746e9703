# `fleet backup restore`, before empty machines join.

- name: Lost machines
  hosts: "{{ lookup('input', 'speaker') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    # Only after an interrupted restore.
    - name: Bind moved volumes to their nodes
      k3s_volumes_bound:
    - name: Delete the Nodes of lost machines
      k3s_lost_nodes:

- name: Find the new machines
  hosts: "{{ lookup('input', 'staying') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - import: restore-network.yml
