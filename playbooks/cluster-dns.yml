# Waits for cluster DNS. It must follow the charts and manifests, which may bring the network plugin.

- name: Cluster DNS
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Cluster DNS
      k3s_dns:
      run_once: true
