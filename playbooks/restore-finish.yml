# Clients find the cluster again, and its record has no open operation. An import of `omit` has no plays.

- name: Virtual address of the API
  import_playbook: "{{ 'api-vip.yml' if lookup('input', 'restore_plan').movesApiVip else omit }}"

- name: kubectl on the servers and on this machine
  import_playbook: "{{ 'kubeconfigs.yml' if lookup('input', 'restore_plan').hasOtherData else 'renewed-kubeconfigs.yml' }}"

- name: Finish the restore
  hosts: "{{ lookup('input', 'restore_plan').finishing }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Node is ready
      k3s_ready:
    - name: Save a snapshot of the recovered cluster
      when: inventory_hostname == lookup('input', 'restore_plan').source.server and lookup('input', 'restore_plan').snapshotAfterwards is defined
      k3s_snapshot:
        name: "{{ lookup('input', 'restore_plan').snapshotAfterwards }}"
    - name: Record that all nodes run
      when: lookup('input', 'restore_plan').version.started is defined and inventory_hostname in groups[lookup('setting', 'server_group')]
      k3s_rollback_record:
        record: "{{ lookup('input', 'restore_plan').version.started }}"
    - name: Remove nodes that no longer exist
      when: inventory_hostname == lookup('input', 'restore_plan').source.server
      k3s_restore_end:
        gone: "{{ lookup('input', 'restore_plan').gone }}"
        departed: "{{ lookup('input', 'restore_plan').departed }}"
    - name: Pin the node name
      when: lookup('input', 'restore_plan').isOnEmpty
      k3s_node_name:

# A restored claim may be of a volume that was deleted since, or that was lost with its machine.
- name: Volumes
  hosts: "{{ lookup('input', 'restore_plan').finishing }}"
  gather_facts: false
  become: true
  strategy: linear
  steps:
    - name: Check the local volumes
      when: not lookup('input', 'restore_plan').awaitsWorkloads
      k3s_volumes:
      run_once: true

- name: Pods run again
  import_playbook: "{{ 'restore-workloads.yml' if lookup('input', 'restore_plan').awaitsWorkloads else omit }}"
