# `fleet reboot`: one server at a time, each only after the last is ready and votes again; then the agents, `agent_batch` of
# them at a time.

- name: Servers and agents
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: rolling
  steps:
    - import: reboot-node.yml

- name: Update the kubeconfigs
  import_playbook: renewed-kubeconfigs.yml
