# `fleet restart`: one server at a time, each only after the last is ready and votes again; then the agents, `agent_batch` of them
# at a time. With `rollout_in_place` no node joins or changes its version, and the first failure ends the run.

- name: Servers and agents
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: restart k3s
  steps:
    - name: Keep the node name
      k3s_host_name:
        before: restart
    - name: Restart k3s
      k3s_running:
        state: restarted

- name: Update the kubeconfigs
  import_playbook: renewed-kubeconfigs.yml
