# `fleet stop`: agents first, then all servers at the same time. k3s starts again with `fleet start`, with `fleet up`, or when the
# hosts boot.

- name: Agents
  hosts: "{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Stop k3s
      k3s_running:
        state: stopped
        pods: "{{ lookup('input', 'stop_pods') }}"

- name: Servers
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Stop k3s
      k3s_running:
        state: stopped
        pods: "{{ lookup('input', 'stop_pods') }}"
