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

- name: Servers
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Stop k3s
      k3s_running:
        state: stopped

# After k3s has stopped everywhere, so that no pod moves to another node.
- name: Pods
  hosts: "{{ [lookup('setting', 'agent_group'), lookup('setting', 'server_group')] if lookup('input', 'stop_pods') else [] }}"
  gather_facts: false
  become: true
  strategy: linear
  steps:
    - import: unmount-volumes.yml
    - name: End the pods
      k3s_running:
        state: stopped
        pods: true
