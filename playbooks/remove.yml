# `fleet remove HOST…`. The nodes whose hosts are unreachable come first, because dead members endanger the quorum of etcd.

- name: Nodes whose hosts do not answer
  hosts: "{{ lookup('input', 'speaker') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Remove the node from the cluster
      k3s_node_absent:
        node: "{{ item }}"
        along_with: "{{ lookup('input', 'removed_nodes') }}"
        through: "{{ lookup('input', 'staying') }}"
      loop: "{{ lookup('input', 'gone') }}"

- name: Local volumes
  hosts: "{{ lookup('input', 'mover') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Move the volumes of one pod after the other
      include_tasks: move-volumes.yml
      loop: "{{ lookup('input', 'moved_volumes') }}"

- name: Hosts to remove, one at a time
  hosts: "{{ lookup('input', 'leaving') }}"
  gather_facts: false
  become: true
  strategy: linear
  serial: 1
  any_errors_fatal: true
  steps:
    - name: Remove the node from the cluster
      k3s_node_absent:
        along_with: "{{ lookup('input', 'removed_nodes') }}"
        through: "{{ lookup('input', 'staying') }}"
    # Before their directories, by which a repeated removal finds them.
    - name: Delete the claims of its local volumes
      k3s_claims_absent:
    - import: uninstall.yml
