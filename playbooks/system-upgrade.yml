# Upgrades all packages of all nodes: one server at a time, each only after the last is ready and votes again; then the agents,
# `agent_batch` of them at a time. Run it with `fleet play system-upgrade.yml`.

- name: Servers and agents
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: upgrade the packages
  steps:
    - name: Package lists
      package_lists:
    - name: Newest packages
      system_upgrade:
        nodes: true
        reboot: false
    - import: reboot-node.yml
      vars:
        reboot_if_needed: true

- name: Update the kubeconfigs
  import_playbook: renewed-kubeconfigs.yml
