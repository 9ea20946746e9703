# The target of a restore gets the files of the inventory that are in no snapshot.

- name: Files that were lost with the server
  hosts: "{{ lookup('input', 'restore_target') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Share the virtual address
      k3s_api_vip:
    - name: Scheduled snapshots of SQLite
      k3s_snapshot_schedule:
    - name: Charts of the airgap folder
      k3s_charts:
    - name: Own manifests
      k3s_manifests:
