# `fleet remove HOST…`. `leaving` are the reachable hosts, and `gone` the nodes whose hosts are unreachable. `staying` are the remaining
# reachable servers, and `speaker` is one of them. `gone` comes first, because dead members endanger the quorum of etcd.

- name: Nodes whose hosts do not answer
  hosts: "{{ speaker }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Remove the node from the cluster
      k3s_node_absent:
        node: "{{ item }}"
        along_with: "{{ removed_nodes | default([]) }}"
        through: "{{ staying }}"
      loop: "{{ gone }}"

- name: Hosts to remove, one at a time
  hosts: "{{ leaving }}"
  gather_facts: false
  become: true
  strategy: linear
  serial: 1
  any_errors_fatal: true
  steps:
    - name: Remove the node from the cluster
      k3s_node_absent:
        along_with: "{{ removed_nodes | default([]) }}"
        through: "{{ staying }}"
    - import: uninstall.yml
