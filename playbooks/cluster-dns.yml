# Waits for cluster DNS, and checks the other add-ons. It must follow the charts and manifests, which may bring the network plugin.

- name: Cluster DNS
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Cluster DNS
      k3s_dns:
      run_once: true
      when: not lookup('input', 'only_joins')
    # Last, because the run ends with the names of the workloads that do not run. To wait for the add-ons, add `wait: true`.
    - name: Check k3s' own add-ons
      k3s_addons:
      run_once: true
      when: not lookup('input', 'only_joins')
