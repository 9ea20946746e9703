# The servers share `api_vip`. It is removed from hosts that are no longer servers.

- name: Virtual address of the API
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Share the virtual address
      k3s_api_vip:
    - name: One server has the virtual address
      k3s_api_vip_held:
      run_once: true
    - name: The virtual IP is deprecated
      k3s_api_vip_deprecated:
