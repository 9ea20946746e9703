# `fleet stop`: agents first, then all servers at the same time. k3s starts again with `fleet start`, with `fleet up`, or when the
# hosts boot.

- name: Agents
  hosts: "{{ agent_group | default('agent') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Stop k3s
      k3s_running:
        state: stopped
        pods: "{{ stop_pods | default(false) }}"

- name: Servers
  hosts: "{{ server_group | default('server') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Stop k3s
      k3s_running:
        state: stopped
        pods: "{{ stop_pods | default(false) }}"
