# `fleet reset`: removes k3s from all hosts, agents first, so that no agent waits for a removed server. It reports files that it
# does not remove because other programs may use them.

- name: Cluster
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    # The last play identifies the cluster's kubeconfig context by its CA.
    - name: Read the authority of the cluster
      k3s_cluster_authority:
      register: cluster
      run_once: true

- name: Volumes
  hosts: "{{ lookup('setting', 'agent_group') }}:{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  steps:
    - import: unmount-volumes.yml

- name: Agents
  hosts: "{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - import: uninstall.yml

- name: Servers
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - import: uninstall.yml

# Last, and not at all if a server failed: until then the context is needed to reach the remaining servers.
- name: kubectl on this machine
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Remove the context from the kubeconfig
      k3s_kubeconfig:
        state: absent
        authority: "{{ cluster.authority | default('') }}"
      run_once: true
