# `fleet start`: all servers at the same time, because one of three cannot become ready alone; then the agents.

- name: All servers at the same time
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Keep the node name
      k3s_host_name:
        before: restart
    - name: Start k3s
      k3s_running:
        state: started

- name: Servers are ready
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Node is ready
      k3s_ready:
    - name: Certificate of the login user
      k3s_renewed_user_kubectl:
    - name: Certificate on this machine
      k3s_renewed_kubeconfig:
      run_once: true
      tags: kubeconfig

- name: Agents
  hosts: "{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Keep the node name
      k3s_host_name:
        before: restart
    - name: Start k3s
      k3s_running:
        state: started
    - name: Node is ready
      k3s_ready:
