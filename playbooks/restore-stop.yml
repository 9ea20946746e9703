# Stops k3s where its version or its data changes. Databases are moved aside and reported, never deleted.

# No binary is replaced before every node has stopped.
- name: Stop all nodes, and replace k3s
  hosts: "{{ lookup('input', 'restore_plan').switching }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - import: unmount-volumes.yml
    - name: Stop k3s and its pods
      k3s_rollback_stopped:
    - name: k3s binary
      k3s_binary:
    - name: Files of the previous version
      k3s_rollback_files:

# No database is moved before every one of them has stopped. They are moved before the source gets its data, so that servers that boot in
# between cannot form the old cluster again.
- name: Stop the servers
  hosts: "{{ lookup('input', 'restore_plan').stopping }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Keep the node name
      k3s_host_name:
        before: restart
    - name: Stop k3s
      k3s_restore_stopped:
        target: "{{ lookup('input', 'restore_plan').source.server }}"
    - name: Database moved aside
      when: inventory_hostname in lookup('input', 'restore_plan').emptied
      k3s_restore_aside:
        stamp: "{{ lookup('input', 'restore_plan').stamp }}"
