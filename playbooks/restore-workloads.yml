# After all pods have ended: the end of site.yml, and a wait for the workloads.

- name: Repair
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Clean up after interrupted runs
      leftovers:
    - name: Uncordon the node
      k3s_uncordon:

- name: Labels, manifests, charts and access to the API
  import_playbook: configure.yml

- name: Workloads
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: linear
  any_errors_fatal: true
  steps:
    - name: Wait for the workloads
      k3s_rollback_workloads:
      run_once: true
    - name: Remove the baseline of the workloads
      k3s_rollback_baseline:
        ended: true

- name: Cluster DNS
  import_playbook: cluster-dns.yml
