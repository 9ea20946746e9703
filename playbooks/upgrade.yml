# `fleet upgrade`: checks the cluster, then runs the same plays as `fleet up` with the new version.

- name: Checks before the upgrade
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Check the nodes and the release
      k3s_upgradable:

- name: Upgrade the cluster
  import_playbook: site.yml
